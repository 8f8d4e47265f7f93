package extension

// Undelayed is the replica id with which Fetch and ListOffsets ignore a topic's delivery.delay.ms; a fetch needs
// Alter on the cluster for that. The latest offset then comes with the delay in place of its unused timestamp. Apache
// Kafka knows the id as that of a debugging consumer, whose latest offset may not be committed.
const Undelayed = -2
