#!/usr/bin/env bash
# Machines and containers for the deployment tests. Source it in new network, mount and process namespaces.
set -euo pipefail
[ $$ -eq 1 ] || exit 1

lab=$(dirname "${BASH_SOURCE[0]}")
unset "${!KV_@}" {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY
mount -t tmpfs lab /run
ip link set lo up
ip link add name lab up type bridge
ip address add 10.0.0.254/24 dev lab
for number in 1 2 3 4 5 6; do
  host=10.0.0.$number
  ip netns add "$host"
  ip link add "port$number" up master lab type veth peer name eth0 netns "$host"
  ip -n "$host" address add "$host/24" dev eth0
  ip -n "$host" link set eth0 up
  ip -n "$host" link set lo up
done

mount_kernel() {
  mount -t proc proc "$1/proc"
  mount --bind /dev "$1/dev"
}

# A machine is a copy-on-write view of this one's root.
add_machine() {
  local root=/run/$1
  mkdir "$root"{,.changes,.scratch}
  mount -t overlay machine -o "lowerdir=/,upperdir=$root.changes,workdir=$root.scratch" "$root"
  mount_kernel "$root"
  install "$lab/systemctl.sh" "$root/usr/local/bin/systemctl"
}

ssh() {
  nsenter "--net=/run/netns/${1#root@}" chroot "/run/${1#root@}" \
    env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin bash -c "${*:2}"
}

scp() {
  local target=${*: -1}
  target=${target#root@}
  cp "${@:1:$#-1}" "/run/${target/:/}"
}

# What a base image provides to the given programs: a shell, their libraries and OpenSSL.
make_base_image() {
  local ssl
  ssl=$(ldconfig -p | awk '$1 == "libssl.so.3" { print $NF }')
  mkdir -p /run/image/{dev,proc,etc/kvstore/tls}
  # shellcheck disable=SC2046 # One word per library.
  cp -L --parents -t /run/image /bin/sh "$ssl" $(ldd "$@" "$ssl" | grep -oP '/\S+(?= \(0x)' | sort -u)
}

# A read-only root with one writable volume, which starts with the owner that it has in the image.
add_container() {
  local root=/run/$1 volume=$2 image=/run/${3:-image}
  mkdir "$root"
  cp -a "$image$volume" "$root.volume"
  mount --bind -o ro "$image" "$root"
  mount --bind "$root.volume" "$root$volume"
  mount_kernel "$root"
}

# Kubernetes without nodes, on the lab's own loopback.
start_control_plane() {
  openssl genrsa -out accounts.key 2048
  echo secret,admin,1,system:masters >users
  export KUBECONFIG=$PWD/kubeconfig KUBECACHEDIR=$PWD/cache
  kubectl config set-cluster lab --server https://127.0.0.1:6443 --insecure-skip-tls-verify
  kubectl config set-credentials lab --token secret
  kubectl config set-context lab --cluster lab --user lab
  kubectl config use-context lab
  etcd --data-dir /run/etcd &>etcd.log &
  kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address 127.0.0.1 --advertise-address 127.0.0.1 \
    --cert-dir . --endpoint-reconciler-type none --token-auth-file users --service-account-issuer lab \
    --service-account-key-file accounts.key --service-account-signing-key-file accounts.key &>api.log &
  eventually kubectl get --raw /readyz &>/dev/null
  kube-controller-manager --kubeconfig kubeconfig --leader-elect=false --secure-port 0 \
    --controllers statefulset,disruption,serviceaccount,pvc-protection &>controllers.log &
  eventually kubectl get serviceaccount default &>/dev/null
}

eventually() {
  until "$@"; do sleep 0.2; done
}
