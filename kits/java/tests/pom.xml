<?xml version="1.0" encoding="UTF-8"?>
<!--
  Uses the installed kit as an application does; `npm run suite kits` runs it.

    -Dhbase.version=2.6.3-hadoop3    picks the client
    -Dhbase.client=hbase-client      picks the client that is not shaded
    -Pkit,with-zookeeper             adds hbase-zookeeper, which has its own MiniZooKeeperCluster
    -Pjars-ahead,kit                 puts HBase's server, tools and other test jars before the kit
    -Pmini-cluster                   runs the package `contract` on HBase itself
-->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.cellardb</groupId>
    <artifactId>cellar-kits</artifactId>
    <version>0.4.0</version>
  </parent>
  <artifactId>cellar-kits-tests</artifactId>
  <name>Tests of the installed kit</name>

  <properties>
    <build.name>kit</build.name>
    <hbase.client>hbase-shaded-client</hbase.client>
    <left.out>**/JobsTest.java</left.out>
    <junit5.version>5.11.4</junit5.version>
    <argLine>-XX:TieredStopAtLevel=1 -XX:+UseSerialGC</argLine>
  </properties>

  <dependencies>
    <dependency>
      <groupId>org.junit.jupiter</groupId>
      <artifactId>junit-jupiter</artifactId>
      <version>${junit5.version}</version>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>org.junit.vintage</groupId>
      <artifactId>junit-vintage-engine</artifactId>
      <version>${junit5.version}</version>
      <scope>test</scope>
    </dependency>
  </dependencies>

  <build>
    <directory>target/${build.name}</directory>
    <plugins>
      <plugin>
        <artifactId>maven-compiler-plugin</artifactId>
        <configuration>
          <testExcludes>
            <exclude>${left.out}</exclude>
          </testExcludes>
        </configuration>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <profile>
      <id>jars-ahead</id>
      <properties>
        <build.name>jars-ahead</build.name>
        <hbase.client>hbase-client</hbase.client>
        <hbase.version>2.6.3</hbase.version>
        <left.out>none</left.out>
      </properties>
      <dependencies>
        <dependency>
          <groupId>org.apache.hbase</groupId>
          <artifactId>hbase-common</artifactId>
          <version>${hbase.version}</version>
          <type>test-jar</type>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>org.apache.hbase</groupId>
          <artifactId>hbase-zookeeper</artifactId>
          <version>${hbase.version}</version>
          <type>test-jar</type>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>org.apache.hbase</groupId>
          <artifactId>hbase-mapreduce</artifactId>
          <version>${hbase.version}</version>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>org.apache.hadoop</groupId>
          <artifactId>hadoop-mapreduce-client-common</artifactId>
          <version>2.10.2</version>
          <scope>test</scope>
        </dependency>
      </dependencies>
    </profile>
    <profile>
      <id>kit</id>
      <activation>
        <activeByDefault>true</activeByDefault>
      </activation>
      <dependencies>
        <dependency>
          <groupId>org.apache.hbase</groupId>
          <artifactId>${hbase.client}</artifactId>
          <version>${hbase.version}</version>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>io.cellardb</groupId>
          <artifactId>cellar-hbase-testing-util</artifactId>
          <version>${project.version}</version>
          <scope>test</scope>
        </dependency>
      </dependencies>
    </profile>
    <profile>
      <id>with-zookeeper</id>
      <dependencies>
        <dependency>
          <groupId>org.apache.hbase</groupId>
          <artifactId>hbase-zookeeper</artifactId>
          <version>${hbase.version}</version>
          <scope>test</scope>
        </dependency>
      </dependencies>
    </profile>
    <profile>
      <id>mini-cluster</id>
      <properties>
        <build.name>mini-cluster</build.name>
        <left.out>none</left.out>
        <!-- HBase's utility leaves java.io.tmpdir pointing at a folder that it has deleted. -->
        <reuseForks>false</reuseForks>
        <argLine>-XX:TieredStopAtLevel=1 --add-opens=java.base/java.lang=ALL-UNNAMED --add-opens=java.base/java.nio=ALL-UNNAMED --add-opens=java.base/sun.nio.ch=ALL-UNNAMED --add-exports=java.base/jdk.internal.misc=ALL-UNNAMED</argLine>
      </properties>
      <dependencies>
        <dependency>
          <groupId>org.apache.hbase</groupId>
          <artifactId>hbase-shaded-testing-util</artifactId>
          <version>2.6.3-hadoop3</version>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>org.mockito</groupId>
          <artifactId>mockito-core</artifactId>
          <version>4.11.0</version>
          <scope>test</scope>
        </dependency>
        <!-- The tools of JobsTest. The shaded jar has Hadoop. -->
        <dependency>
          <groupId>org.apache.hbase</groupId>
          <artifactId>hbase-mapreduce</artifactId>
          <version>2.6.3</version>
          <scope>test</scope>
          <exclusions>
            <exclusion>
              <groupId>org.apache.hadoop</groupId>
              <artifactId>*</artifactId>
            </exclusion>
          </exclusions>
        </dependency>
        <!-- Signatures.java reflects on a method that returns its MiniKdc. -->
        <dependency>
          <groupId>org.apache.hadoop</groupId>
          <artifactId>hadoop-minikdc</artifactId>
          <version>3.3.6</version>
          <scope>test</scope>
          <exclusions>
            <exclusion>
              <groupId>*</groupId>
              <artifactId>*</artifactId>
            </exclusion>
          </exclusions>
        </dependency>
      </dependencies>
      <build>
        <plugins>
          <plugin>
            <artifactId>maven-compiler-plugin</artifactId>
            <configuration>
              <failOnWarning>false</failOnWarning>
              <testIncludes>
                <include>**/contract/*.java</include>
              </testIncludes>
            </configuration>
          </plugin>
        </plugins>
      </build>
    </profile>
  </profiles>
</project>
