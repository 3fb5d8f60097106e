<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.cellardb</groupId>
    <artifactId>cellar-kits</artifactId>
    <version>0.11.0</version>
  </parent>
  <artifactId>cellar-hbase-testing-util</artifactId>
  <name>Cellar in the place of HBase's mini cluster</name>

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
</project>
