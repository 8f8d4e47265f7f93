<?xml version="1.0" encoding="UTF-8"?>
<!-- An earlier Kafka broker with its ZooKeeper, as the source of cluster links. Select it with -Dkafka.version. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>chronik</groupId>
  <artifactId>source</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <build><directory>target/kafka-${kafka.version}</directory></build>
  <dependencies>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>${kafka.version}</version></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-simple</artifactId><version>1.7.36</version></dependency>
  </dependencies>
</project>
