<?xml version="1.0" encoding="UTF-8"?>
<!--
  The test kit for Java. It carries the server, so `npm run package` comes first; `mvn install`
  then makes the artifacts available. The module `tests` uses them as an application does.
-->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>io.cellardb</groupId>
  <artifactId>cellar-kits</artifactId>
  <version>0.11.0</version>
  <packaging>pom</packaging>
  <name>Cellar test kit</name>

  <licenses>
    <license>
      <name>Apache-2.0</name>
    </license>
  </licenses>

  <modules>
    <module>testing</module>
    <module>hbase-testing-util</module>
    <module>hbase1-testing-util</module>
    <module>hbase3-testing-util</module>
  </modules>

  <properties>
    <maven.compiler.release>8</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <!-- Equal sources give equal jars. -->
    <project.build.outputTimestamp>2020-01-01T00:00:00Z</project.build.outputTimestamp>
    <!-- links/check.sh proves that the classes also link to older and newer releases. -->
    <hbase.version>2.2.7</hbase.version>
    <junit5.version>5.6.2</junit5.version>
  </properties>

  <profiles>
    <profile>
      <!-- Compiles the tests against the sources, so that nothing has to be installed. -->
      <id>with-tests</id>
      <modules>
        <module>tests</module>
      </modules>
    </profile>
  </profiles>

  <build>
    <pluginManagement>
      <plugins>
        <plugin>
          <artifactId>maven-clean-plugin</artifactId>
          <version>3.5.0</version>
        </plugin>
        <plugin>
          <artifactId>maven-resources-plugin</artifactId>
          <version>3.5.0</version>
        </plugin>
        <plugin>
          <artifactId>maven-compiler-plugin</artifactId>
          <version>3.16.0</version>
          <configuration>
            <failOnWarning>true</failOnWarning>
            <compilerArgs>
              <arg>-proc:none</arg>
              <!-- Some of HBase's signatures have deprecated types, whose import cannot be exempted. -->
              <arg>-Xlint:all,-deprecation,-classfile,-path,-try,-options</arg>
            </compilerArgs>
          </configuration>
        </plugin>
        <plugin>
          <artifactId>maven-surefire-plugin</artifactId>
          <version>3.7.0</version>
        </plugin>
        <plugin>
          <artifactId>maven-jar-plugin</artifactId>
          <version>3.5.1</version>
        </plugin>
        <plugin>
          <artifactId>maven-install-plugin</artifactId>
          <version>3.2.0</version>
        </plugin>
        <plugin>
          <artifactId>maven-dependency-plugin</artifactId>
          <version>3.11.0</version>
          <executions>
            <execution>
              <!-- The oldest and newest supported releases, for links/check.sh. -->
              <id>links</id>
              <configuration>
                <outputDirectory>target/links</outputDirectory>
                <artifactItems>
                  <artifactItem>
                    <groupId>org.apache.hbase</groupId> <artifactId>hbase-protocol</artifactId> <version>1.1.13</version>
                  </artifactItem>
                  <artifactItem>
                    <groupId>org.apache.hbase</groupId> <artifactId>hbase-protocol</artifactId> <version>1.7.2</version>
                  </artifactItem>
                  <artifactItem>
                    <groupId>org.apache.hbase</groupId> <artifactId>hbase-client</artifactId> <version>1.1.13</version>
                  </artifactItem>
                  <artifactItem>
                    <groupId>org.apache.hbase</groupId> <artifactId>hbase-common</artifactId> <version>1.1.13</version>
                  </artifactItem>
                  <artifactItem>
                    <groupId>org.apache.hbase</groupId> <artifactId>hbase-client</artifactId> <version>1.7.2</version>
                  </artifactItem>
                  <artifactItem>
                    <groupId>org.apache.hbase</groupId> <artifactId>hbase-common</artifactId> <version>1.7.2</version>
                  </artifactItem>
                  <artifactItem>
                    <groupId>org.apache.hbase</groupId> <artifactId>hbase-client</artifactId> <version>2.0.6</version>
                  </artifactItem>
                  <artifactItem>
                    <groupId>org.apache.hbase</groupId> <artifactId>hbase-common</artifactId> <version>2.0.6</version>
                  </artifactItem>
                  <artifactItem>
                    <groupId>org.apache.hbase</groupId> <artifactId>hbase-client</artifactId> <version>3.0.1</version>
                  </artifactItem>
                  <artifactItem>
                    <groupId>org.apache.hbase</groupId> <artifactId>hbase-common</artifactId> <version>3.0.1</version>
                  </artifactItem>
                  <artifactItem>
                    <groupId>org.apache.hadoop</groupId> <artifactId>hadoop-common</artifactId> <version>2.5.1</version>
                  </artifactItem>
                  <artifactItem>
                    <groupId>org.apache.hadoop</groupId> <artifactId>hadoop-common</artifactId> <version>3.4.2</version>
                  </artifactItem>
                  <artifactItem>
                    <groupId>org.apache.hbase</groupId> <artifactId>hbase-common</artifactId> <version>1.1.13</version>
                    <classifier>tests</classifier>
                  </artifactItem>
                  <artifactItem>
                    <groupId>org.apache.hbase</groupId> <artifactId>hbase-common</artifactId> <version>1.7.2</version>
                    <classifier>tests</classifier>
                  </artifactItem>
                  <artifactItem>
                    <groupId>org.apache.hbase</groupId> <artifactId>hbase-common</artifactId> <version>2.0.6</version>
                    <classifier>tests</classifier>
                  </artifactItem>
                  <artifactItem>
                    <groupId>org.apache.hbase</groupId> <artifactId>hbase-common</artifactId> <version>2.6.3</version>
                    <classifier>tests</classifier>
                  </artifactItem>
                  <artifactItem>
                    <groupId>org.apache.hbase</groupId> <artifactId>hbase-common</artifactId> <version>3.0.1</version>
                    <classifier>tests</classifier>
                  </artifactItem>
                  <artifactItem>
                    <groupId>org.apache.hbase</groupId> <artifactId>hbase-zookeeper</artifactId> <version>2.0.6</version>
                    <classifier>tests</classifier>
                  </artifactItem>
                  <artifactItem>
                    <groupId>org.apache.hbase</groupId> <artifactId>hbase-zookeeper</artifactId> <version>2.6.3</version>
                    <classifier>tests</classifier>
                  </artifactItem>
                  <artifactItem>
                    <groupId>org.apache.hbase</groupId> <artifactId>hbase-asyncfs</artifactId> <version>2.6.3</version>
                    <classifier>tests</classifier>
                  </artifactItem>
                  <artifactItem>
                    <groupId>org.apache.hbase</groupId> <artifactId>hbase-hadoop-compat</artifactId> <version>2.6.3</version>
                    <classifier>tests</classifier>
                  </artifactItem>
                  <artifactItem>
                    <groupId>org.apache.hbase</groupId> <artifactId>hbase-hadoop2-compat</artifactId> <version>2.6.3</version>
                    <classifier>tests</classifier>
                  </artifactItem>
                  <artifactItem>
                    <groupId>org.apache.hbase</groupId> <artifactId>hbase-client</artifactId> <version>2.6.3</version>
                  </artifactItem>
                  <artifactItem>
                    <groupId>org.apache.hbase</groupId> <artifactId>hbase-common</artifactId> <version>2.6.3</version>
                  </artifactItem>
                  <artifactItem>
                    <groupId>org.apache.hbase</groupId> <artifactId>hbase-zookeeper</artifactId> <version>2.0.6</version>
                  </artifactItem>
                  <artifactItem>
                    <groupId>org.apache.hbase</groupId> <artifactId>hbase-zookeeper</artifactId> <version>2.6.3</version>
                  </artifactItem>
                </artifactItems>
              </configuration>
            </execution>
          </executions>
        </plugin>
      </plugins>
    </pluginManagement>
    <plugins>
      <plugin>
        <!-- mvn spotless:apply formats, mvn spotless:check verifies; both cover all modules. -->
        <groupId>com.diffplug.spotless</groupId>
        <artifactId>spotless-maven-plugin</artifactId>
        <version>3.12.0</version>
        <configuration>
          <java>
            <includes>
              <include>*/src/**/*.java</include>
            </includes>
            <googleJavaFormat>
              <version>2.0.0</version>
            </googleJavaFormat>
          </java>
        </configuration>
      </plugin>
      <plugin>
        <artifactId>maven-checkstyle-plugin</artifactId>
        <version>3.6.0</version>
        <configuration>
          <configLocation>../../connectors/flink/checkstyle.xml</configLocation>
          <consoleOutput>true</consoleOutput>
          <sourceDirectories>
            <sourceDirectory>testing/src</sourceDirectory>
            <sourceDirectory>hbase-testing-util/src</sourceDirectory>
            <sourceDirectory>hbase1-testing-util/src</sourceDirectory>
            <sourceDirectory>hbase3-testing-util/src</sourceDirectory>
            <sourceDirectory>links/src</sourceDirectory>
            <sourceDirectory>tests/src</sourceDirectory>
          </sourceDirectories>
        </configuration>
        <dependencies>
          <dependency>
            <groupId>com.puppycrawl.tools</groupId>
            <artifactId>checkstyle</artifactId>
            <version>14.6.0</version>
          </dependency>
        </dependencies>
      </plugin>
    </plugins>
  </build>
</project>
