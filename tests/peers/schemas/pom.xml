<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- Names Apache Avro's jar, so that Maven can copy it with all that it needs. Nothing is built from this. -->
  <modelVersion>4.0.0</modelVersion>
  <groupId>klog</groupId>
  <artifactId>avro-peer</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <dependencies>
    <dependency><groupId>org.apache.avro</groupId><artifactId>avro</artifactId><version>1.12.1</version></dependency>
  </dependencies>
</project>
