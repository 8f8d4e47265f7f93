# What the chart expects around it, after containers.sh: the user's Secrets, the API's nodes and an S3 server.
mkdir -p secrets/{tls,users,s3,api} api/v1/nodes buckets/bucket
new_certificate() { openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 365 "$@"; }
domain=apps.svc.cluster.local
new_certificate -subj /CN=ca -keyout ca.key -out secrets/tls/ca.crt
new_certificate -subj /CN=127.0.0.1 -CA secrets/tls/ca.crt -CAkey ca.key -keyout secrets/tls/tls.key -out secrets/tls/tls.crt \
	-addext "subjectAltName=DNS:chronik.$domain,DNS:*.chronik-nodes.$domain,DNS:*.example.test,IP:127.0.0.1,IP:10.0.0.254"
printf %s 'a$b=c\d #e' >secrets/users/admin
echo app-password >secrets/users/app
printf test-key-id >secrets/s3/AWS_ACCESS_KEY_ID
printf test-secret-key >secrets/s3/AWS_SECRET_ACCESS_KEY
echo token >secrets/api/token
cp secrets/tls/ca.crt secrets/api

for n in 0 1 2; do
	printf '{"metadata": {"labels": {"topology.kubernetes.io/zone": "zone-%d"}}}' $n >api/v1/nodes/host-$n
done
openssl s_server -quiet -WWW -accept 10.0.0.254:6443 -cert secrets/tls/tls.crt -key secrets/tls/tls.key &
echo 10.0.0.254 bucket.s3.test >>"$hosts"
rclone serve s3 buckets --addr 10.0.0.254:9000 --auth-key test-key-id,test-secret-key --force-path-style=false --config '' &
