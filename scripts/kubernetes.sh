#!/usr/bin/env bash
# Runs a command with helm, etcd and Kubernetes in its PATH. The first time, micromamba installs
# them from conda-forge into ~/.cache/craft-kubernetes.
#
#   scripts/kubernetes.sh COMMAND…
#   scripts/kubernetes.sh --guest COMMAND…    also the kubelet and Compose, in $CRAFT_KUBERNETES/bin
#   scripts/kubernetes.sh --manifest          prints packaging/kubernetes.yml
set -euo pipefail
cd "$(dirname "$0")/.."
home=${XDG_CACHE_HOME:-$HOME/.cache}/craft-kubernetes
packages=(kubernetes-helm=4.2.0 kubernetes-server=1.34.3 kubernetes-client=1.34.3 etcd=3.4.16)
if [ "$1" = --guest ]; then
    shift
    home+=-guest
    packages+=(kubernetes-node=1.34.3 docker-compose=5.5.1)
fi

if ! grep -sqxF "${packages[*]}" "$home/installed"; then
    echo "kubernetes.sh: installing ${packages[*]} from conda-forge into $home" >&2
    micromamba create -q -y -p "$home" -c conda-forge --override-channels "${packages[@]}" >&2
    echo "${packages[*]}" > "$home/installed"
fi
export PATH=$home/bin:$PATH CRAFT_KUBERNETES=$home
[ "$1" = --manifest ] || exec "$@"

echo "# Generated from packaging/chart by \`make manifest\`; see docs/operators/kubernetes.md."
echo "# Three controllers and three brokers. Everybody who reaches the ports may do everything."
helm template craft packaging/chart --kubeconfig /dev/null --no-hooks \
    --set clusterId=4L6g3nShT-eMCtK--X86sw | grep -v '^# Source: \|^$'
