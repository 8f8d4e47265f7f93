# A container is replaced without the volume of log.dirs. As in Compose, it keeps the one at /data.
service=(-v kept:/data KAFKA_LOG_DIRS=/var/lib/kafka/data)
run first "${service[@]}" -v kafka:/var/lib/kafka/data
started first
produce first
crash first

run missing "${service[@]}"
exits missing 2 'data was in /var/lib/kafka/data.*CHRONIK_DATA_DIR=/data'

run mounted "${service[@]}" -v kafka:/var/lib/kafka/data
consume mounted
stop mounted

run empty "${service[@]}" CHRONIK_DATA_DIR=/data
started empty
stop empty
