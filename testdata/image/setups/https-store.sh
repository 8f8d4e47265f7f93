# A backup to an S3 server over https, and a restore in a container with a new volume.
(($(grep -c 'BEGIN CERTIFICATE' "$IMAGE/root/etc/ssl/certs/ca-certificates.crt") > 100))
certificate store key.pem ca.pem
mkdir -p buckets/chronik
HOME=$PWD rclone serve s3 buckets --addr 127.0.0.1:9000 --cert ca.pem --key key.pem --auth-key test-key,test-secret --config '' \
  >store.log 2>&1 &
pids[store]=$!
logs store https://
store=(AWS_ENDPOINT_URL=https://store:9000 AWS_REGION=us-east-1 AWS_ACCESS_KEY_ID=test-key AWS_SECRET_ACCESS_KEY=test-secret)
trust=(-v ./ca.pem:/etc/ssl/certs/store.pem:ro)

run untrusting "${store[@]}" -- --object-store s3://chronik/untrusting
logs untrusting 'unknown authority'
crash untrusting

run first "${store[@]}" "${trust[@]}" -- --object-store s3://chronik/first
produce first
inside first 'chronik-server backup create'
stop first

run second "${store[@]}" "${trust[@]}" -- --object-store s3://chronik/second --restore-from s3://chronik/first
started second
consume second
stop second
