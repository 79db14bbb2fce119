<?xml version="1.0" encoding="UTF-8"?>
<!-- Builds both artifacts in one run. It is not their parent, and is not published. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>io.github.oncelog</groupId>
  <artifactId>all</artifactId>
  <version>0-SNAPSHOT</version>
  <packaging>pom</packaging>
  <properties>
    <maven.install.skip>true</maven.install.skip>
    <maven.deploy.skip>true</maven.deploy.skip>
  </properties>
  <modules>
    <module>junit</module>
    <module>spring</module>
  </modules>
</project>
