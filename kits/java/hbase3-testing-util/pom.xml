<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.cellardb</groupId>
    <artifactId>cellar-kits</artifactId>
    <version>0.11.0</version>
  </parent>
  <artifactId>cellar-hbase3-testing-util</artifactId>
  <name>Cellar in the place of HBase 3's mini cluster</name>

  <!-- It is compiled against HBase 2, as its shared sources are, so that older JDKs can build it. -->
  <properties>
    <shared.sources>${project.build.directory}/shared-sources</shared.sources>
  </properties>

  <dependencies>
    <dependency>
      <groupId>io.cellardb</groupId>
      <artifactId>cellar-testing</artifactId>
      <version>${project.version}</version>
    </dependency>
    <dependency>
      <groupId>org.apache.hbase</groupId>
      <artifactId>hbase-shaded-client</artifactId>
      <version>${hbase.version}</version>
      <scope>provided</scope>
    </dependency>
    <!-- Only for the signatures of the methods that throw. -->
    <dependency>
      <groupId>org.apache.hbase</groupId>
      <artifactId>hbase-server</artifactId>
      <version>${hbase.version}</version>
      <scope>provided</scope>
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
        <!-- Takes all other classes from the utility of HBase 2. -->
        <artifactId>maven-resources-plugin</artifactId>
        <executions>
          <execution>
            <id>shared-sources</id>
            <phase>generate-sources</phase>
            <goals>
              <goal>copy-resources</goal>
            </goals>
            <configuration>
              <outputDirectory>${shared.sources}</outputDirectory>
              <resources>
                <resource>
                  <directory>../hbase-testing-util/src/main/java</directory>
                  <excludes>
                    <exclude>**/HBaseTestingUtility.java</exclude>
                  </excludes>
                </resource>
              </resources>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <artifactId>maven-compiler-plugin</artifactId>
        <executions>
          <execution>
            <id>default-compile</id>
            <configuration>
              <compileSourceRoots>
                <root>${project.build.sourceDirectory}</root>
                <root>${shared.sources}</root>
              </compileSourceRoots>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
