#!/usr/bin/env bash
# Builds and starts the Kubernetes cluster of scripts/pods. The control plane runs on this machine, on loopback. The
# kubelet changes kernel settings and cgroups, so it runs in a virtual machine, which reaches only the API server.
: "${work:?}" "${port:?}"
root=$work/root
tools=${TOOLS:-/opt/weir-pods}
etcd_port=$port peer_port=$((port + 1)) server_port=$((port + 2)) kubelet_port=$((port + 3))
api_port=$((port + 4)) admin_port=$((port + 5))
export PATH=$tools/bin:$PATH KUBECONFIG=$work/kubeconfig
started=()

# start runs a program until stop_all, with a log in $work.
start() {
  "$@" >"$work/$1.log" 2>&1 </dev/null &
  started+=($!)
}

stop_all() {
  ((${#started[@]} == 0)) || kill -KILL "${started[@]}" 2>/dev/null || true
  wait 2>/dev/null
}

# eventually repeats a command until it succeeds, for at most ten minutes, and while all started programs run.
eventually() {
  local deadline=$((SECONDS + 600)) program
  until "$@" >/dev/null 2>&1; do
    ((SECONDS < deadline)) || { echo "never succeeded: $*" >&2; return 1; }
    for program in "${started[@]}"; do
      kill -0 "$program" 2>/dev/null || { echo "a part of the cluster has ended before: $*" >&2; return 1; }
    done
    sleep 1
  done
}

install_tools() {
  apt-get update -q
  apt-get install -qy --no-install-recommends qemu-system-x86 e2fsprogs kmod openssl curl jq python3-pip
  [ -e "$tools" ] || micromamba create -qy -p "$tools" -c conda-forge \
    etcd kubernetes-{server,node,client}=1.34 kubernetes-helm coredns
}

# kubeconfig prints the configuration for an API server at the given address.
kubeconfig() {
  cat <<END
apiVersion: v1
kind: Config
current-context: pods
clusters: [{name: pods, cluster: {server: "https://$1", certificate-authority-data: $(base64 -w0 "$work/server.crt")}}]
users: [{name: pods, user: {token: $(cut -d, -f1 "$work/tokens.csv")}}]
contexts: [{name: pods, context: {cluster: pods, user: pods, namespace: shop}}]
END
}

start_control_plane() {
  openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=pods -addext subjectAltName=IP:127.0.0.1,IP:10.0.2.100 \
    -keyout "$work/server.key" -out "$work/server.crt" 2>/dev/null
  echo "$(openssl rand -hex 16),pods,pods,system:masters" >"$work/tokens.csv"
  kubeconfig "127.0.0.1:$server_port" >"$KUBECONFIG"
  start etcd --data-dir "$work/etcd" --unsafe-no-fsync --listen-peer-urls "http://127.0.0.1:$peer_port" \
    --listen-client-urls "http://127.0.0.1:$etcd_port" --advertise-client-urls "http://127.0.0.1:$etcd_port"
  start kube-apiserver --etcd-servers "http://127.0.0.1:$etcd_port" --bind-address 127.0.0.1 --secure-port "$server_port" \
    --tls-cert-file "$work/server.crt" --tls-private-key-file "$work/server.key" --token-auth-file "$work/tokens.csv" \
    --service-account-key-file "$work/server.key" --service-account-signing-key-file "$work/server.key" \
    --service-account-issuer https://pods --service-cluster-ip-range 10.96.0.0/24 --advertise-address 10.0.2.100 \
    --endpoint-reconciler-type none --kubelet-preferred-address-types Hostname
  eventually kubectl get --raw /readyz
  start kube-controller-manager --kubeconfig "$KUBECONFIG" --secure-port 0 --leader-elect=false \
    --service-account-private-key-file "$work/server.key" --root-ca-file "$work/server.crt" \
    --flex-volume-plugin-dir "$work/flex" --node-monitor-grace-period 10m
  start kube-scheduler --kubeconfig "$KUBECONFIG" --secure-port 0 --leader-elect=false
}

# unpack_system fills $root with Debian's packages and the programs of a node.
unpack_system() {
  local kernel package applet
  kernel=$(apt-cache depends linux-image-cloud-amd64 | awk '/Depends:/ { print $2; exit }')
  mkdir -p "$work/packages" "$root"/{proc,sys,dev,run,tmp,sbin,images,usr/local/bin,var/log,etc/containerd,etc/cni/net.d}
  (cd "$work/packages" && apt-get download -qq -o APT::Sandbox::User=root "$kernel" busybox-static containerd runc \
    containernetworking-plugins iptables libc6 libgcc-s1 libseccomp2 libip4tc2 libip6tc2 libxtables12 libmnl0 netbase)
  for package in "$work"/packages/*.deb; do
    dpkg-deb -x "$package" "$root"
  done
  depmod -b "$root" "${kernel#linux-image-}"
  for applet in $("$root/bin/busybox" --list); do
    [ -e "$root/bin/$applet" ] || ln -s busybox "$root/bin/$applet"
  done
  ln -s ../bin/busybox "$root/sbin/modprobe"
  for applet in ip{,6}tables{,-save,-restore}; do
    ln -sf xtables-legacy-multi "$root/usr/sbin/$applet"
  done
  ln -s ../run "$root/var/run"
  cp "$tools"/bin/{kubelet,kube-proxy,coredns} "$root/usr/local/bin/"
  install tests/pods/init "$root/init"
}

configure_node() {
  kubeconfig "10.0.2.100:$server_port" >"$root/etc/kubeconfig"
  echo "root:x:0:0::/:/bin/sh" >"$root/etc/passwd"
  echo "127.0.0.1 localhost" >"$root/etc/hosts"
  openssl rand -hex 16 >"$root/etc/machine-id"
  touch "$root/etc/resolv.conf"
  printf '%s\n' '.:53 {' 'kubernetes cluster.local {' 'kubeconfig /etc/kubeconfig pods' '}' '}' >"$root/etc/Corefile"
  cat >"$root/etc/containerd/config.toml" <<END
version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "docker.io/library/tools:1"
cni.bin_dir = "/usr/lib/cni"
END
  cat >"$root/etc/cni/net.d/pods.conflist" <<END
{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "cni0", "isDefaultGateway": true,
  "hairpinMode": true, "ipam": {"type": "host-local", "subnet": "10.244.0.0/24"}}]}
END
  cat >"$root/etc/kubelet.yaml" <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
port: $kubelet_port
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
clusterDNS: [10.0.2.15]
clusterDomain: cluster.local
syncFrequency: 10s
END
}

# add_tools_image adds an image with a shell and curl. It stands in for the pause image and for that of "helm test".
add_tools_image() {
  local files=$work/tools applet
  mkdir -p "$files/bin"
  cp "$root/bin/busybox" /usr/bin/curl "$files/bin/"
  for applet in sh sleep cat; do
    ln -s busybox "$files/bin/$applet"
  done
  ldd /usr/bin/curl | grep -o '/[^ ]*' | xargs cp -L --parents -t "$files"
  tar -C "$files" -cf "$files.tar" .
  go -C tests/deploy run ./image -name docker.io/library/tools:1 -entrypoint "/bin/sleep 1000000" -o "$files.oci" "amd64=$files.tar"
  tar -C "$files.oci" -cf "$root/images/tools.tar" .
}

# start_machine boots $root. Ports 8080 and 8081 of its address are at $api_port and $admin_port.
start_machine() {
  local volume network=user,id=net,restrict=on
  for volume in $(seq 8); do
    install -d -m 0777 "$root/volumes/$volume"
    kubectl create -f - <<END
{apiVersion: v1, kind: PersistentVolume, metadata: {name: volume-$volume},
 spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /volumes/$volume}}}
END
  done >/dev/null
  truncate -s 8G "$work/disk"
  mkfs.ext4 -q -d "$root" "$work/disk"
  network+=",guestfwd=tcp:10.0.2.100:$server_port-cmd:$root/bin/busybox nc 127.0.0.1 $server_port"
  network+=",hostfwd=tcp:127.0.0.1:$kubelet_port-:$kubelet_port"
  network+=",hostfwd=tcp:127.0.0.1:$api_port-:8080,hostfwd=tcp:127.0.0.1:$admin_port-:8081"
  start qemu-system-x86_64 -accel tcg,thread=multi -smp 2 -m 4096 -nographic -no-reboot -kernel "$root"/boot/vmlinuz-* \
    -append "root=/dev/nvme0n1 rw init=/init console=ttyS0 quiet panic=1 tsc=reliable clocksource=tsc mitigations=off nowatchdog" \
    -drive "file=$work/disk,format=raw,if=none,id=disk,cache=unsafe" -device nvme,drive=disk,serial=pods \
    -netdev "$network" -device virtio-net-pci,netdev=net,romfile=
  eventually kubectl wait --for condition=Ready node/localhost
}
