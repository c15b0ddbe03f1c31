#!/usr/bin/env bash
# `make kind` (up) and `make kind-down` (down): docs/production/kind.md.
#
# Each cluster has a kubeconfig of its own in .kind/. Yours is neither read nor written.
# macOS has Bash 3.2, so nothing newer is used.
set -euo pipefail
cd "$(dirname "$0")/../.."

ARCHIVE=${ARCHIVE:-0} REGIONS=${REGIONS:-1} CLUSTER=${KIND_NAME:-stator}
COMPILED=${COMPILED:-0} # Compiling would add minutes to each change of the code.
STATE=$PWD/.kind
IMAGE=localhost/stator
NAMESPACE=stator-system
REGION_NAMES=(none eu-west-1 us-east-1) # by the cluster's number
REGION_PORT=30002
WAIT_SECONDS=900
# These would send Helm or kind elsewhere, whatever the kubeconfig says.
unset "${!HELM_KUBE@}" HELM_NAMESPACE KUBERNETES_MASTER KIND_EXPERIMENTAL_PROVIDER
export KUBECONFIG=/dev/null

say() { printf '==> %s\n' "$*"; }
fail() { printf '%s\n' "$@" >&2; exit 1; }

# need TOOL...: names all that are missing at once.
need() {
    local tool missing=()
    for tool in "$@"; do
        command -v "$tool" >/dev/null && continue
        case $tool in
            docker) missing+=("docker is missing: https://docs.docker.com/get-docker/") ;;
            kind) missing+=("kind is missing: https://kind.sigs.k8s.io/docs/user/quick-start/") ;;
            kubectl) missing+=("kubectl is missing: https://kubernetes.io/docs/tasks/tools/") ;;
            helm) missing+=("helm is missing: https://helm.sh/docs/intro/install/") ;;
        esac
    done
    [ ${#missing[@]} = 0 ] || fail "${missing[@]}"
    local said
    said=$(docker ps --quiet 2>&1) || fail "Docker's engine does not answer. Start it." "$said"
}

# use NUMBER: what follows goes to that cluster.
use() {
    number=$1 name=$CLUSTER-$1 region=${REGION_NAMES[$1]}
    export KUBECONFIG=$STATE/$name.kubeconfig
}

exists() { kind get clusters 2>/dev/null | grep -x "$1" >/dev/null; }
# Only a cluster that this clone has created is changed or deleted.
is_foreign() { exists "$1" && [ ! -e "$STATE/$1.made" ]; }
refuse_foreign() {
    ! is_foreign "$name" || fail "The cluster $name was not made by this clone, and is left alone." \
        "Choose another name with KIND_NAME=NAME, or run \`kind delete cluster --name $name\`."
}
has_secret() { [ -n "$(kubectl get secret "$1" --ignore-not-found --output name)" ]; }

build_image() {
    say "Building the image"
    # An attestation has the time in it, and would make each build another image.
    BUILDX_NO_DEFAULT_ATTESTATIONS=1 docker build --build-arg "COMPILED=$COMPILED" --tag "$IMAGE:$CLUSTER" .
    # The tag follows the contents, so pods restart exactly when the code has changed.
    tag=$(docker image inspect --format '{{.Id}}' "$IMAGE:$CLUSTER")
    tag=kind-${tag:7:12}
}

make_cluster() {
    if exists "$name"; then
        # A restart of Docker may have left the nodes stopped.
        kind get nodes --name "$name" | xargs docker start >/dev/null
        kind export kubeconfig --name "$name" 2>/dev/null
    else
        say "Creating the cluster $name"
        : >"$STATE/$name.made"
        kind create cluster --name "$name" --config kind-config.yaml ${KIND_NODE_IMAGE:+--image "$KIND_NODE_IMAGE"} ||
            fail "kind has failed. Its known causes, such as Linux's limits of inotify:" \
                "https://kind.sigs.k8s.io/docs/user/known-issues/"
    fi
    kubectl config set-context --current --namespace $NAMESPACE >/dev/null
    local end=$((SECONDS + 120))
    until kubectl get nodes --request-timeout 5s >/dev/null 2>&1; do
        [ $SECONDS -lt $end ] || fail "The cluster $name does not answer. \`make kind-down\` removes it."
        sleep 2
    done
    kubectl create namespace $NAMESPACE --dry-run=client --output yaml | kubectl apply --filename - >/dev/null
}

# No pod of Stator runs on the control plane.
load_image() {
    local node lacking=
    for node in "$name"-worker{,2,3}; do
        docker exec "$node" ctr --namespace k8s.io images list --quiet | grep -x "$IMAGE:$tag" >/dev/null ||
            lacking=$lacking,$node
    done
    [ -n "$lacking" ] || return 0
    say "Loading the image into $name"
    docker tag "$IMAGE:$CLUSTER" "$IMAGE:$tag"
    kind load docker-image "$IMAGE:$tag" --name "$name" --nodes "${lacking#,}"
    docker rmi "$IMAGE:$tag" >/dev/null
}

make_archive() {
    say "Starting the object store of $name"
    has_secret store-credentials || kubectl create secret generic store-credentials \
        --from-literal AWS_ACCESS_KEY_ID=stator \
        --from-literal "AWS_SECRET_ACCESS_KEY=$(head -c 18 /dev/urandom | base64)"
    has_secret archive-keys || kubectl create secret generic archive-keys \
        --from-literal "keys=$(head -c 32 /dev/urandom | base64)"
    kubectl apply --filename examples/kind/object-store.yaml
    kubectl rollout status deployment/object-store --timeout ${WAIT_SECONDS}s
}

# By the image's OpenSSL, because that of macOS lacks `req -CA`. The authority's key is not kept.
make_certificates() {
    [ ! -s "$STATE/$CLUSTER-regions/${REGION_NAMES[2]}/tls.crt" ] || return 0
    mkdir -p "$STATE/$CLUSTER-regions"
    docker run --rm --workdir /data --entrypoint sh "$IMAGE:$CLUSTER" -ec '
        new="openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 3650"
        $new -subj /CN=regions -keyout ca.key -out ca.crt -addext keyUsage=critical,keyCertSign
        for region; do
            mkdir $region && cp ca.crt $region
            $new -subj /CN=$region -CA ca.crt -CAkey ca.key -keyout $region/tls.key -out $region/tls.crt \
                -addext subjectAltName=DNS:$region.region.stator -addext basicConstraints=critical,CA:FALSE
        done
        tar -c "$@"' sh "${REGION_NAMES[@]:1}" | tar -x -f - -C "$STATE/$CLUSTER-regions"
}

install_chart() {
    local values=(--values examples/kind-values.yaml --set "image.tag=$tag")
    if [ "$ARCHIVE" = 1 ] || has_secret archive-keys; then
        make_archive
        values+=(--values examples/kind/archive-values.yaml)
    fi
    if [ "$REGIONS" = 2 ]; then
        kubectl create secret generic region-tls --from-file "$STATE/$CLUSTER-regions/$region" \
            --dry-run=client --output yaml | kubectl apply --filename -
        values+=(--values examples/global-tables/values.yaml --set "pool.spec.region.name=$region")
        values+=(--set "pool.spec.region.service.type=NodePort,pool.spec.region.service.nodePort=$REGION_PORT")
    fi
    say "Installing the chart in $name"
    helm upgrade --install stator charts/stator --namespace $NAMESPACE --timeout ${WAIT_SECONDS}s \
        "${values[@]}" ${KIND_VALUES:+--values "$KIND_VALUES"} >/dev/null
}

# Prints what the pool still waits for, or nothing. `Ready` alone stays true during an upgrade.
pool_awaits() {
    local of='.status.conditions[?(@.type=="Progressing")]' generation seen ready progressing message old
    IFS='|' read -r generation seen ready progressing message < <(kubectl get storagepool default --output \
        "jsonpath={.metadata.generation}|{$of.observedGeneration}|{.status.conditions[?(@.type==\"Ready\")].status}|{$of.status}|{$of.message}") || true
    old=$(kubectl get pods --selector app.kubernetes.io/name=stator --field-selector status.phase=Running \
        --output 'jsonpath={range .items[*]}{.spec.containers[0].image}{"\n"}{end}' | grep -cv ":$tag\$" || true)
    if [ -z "$seen" ] || [ "$seen" != "$generation" ]; then echo "the operator has not seen it yet"
    elif [ "$progressing" != False ]; then echo "${message:-it is being changed}"
    elif [ "$old" != 0 ]; then echo "pods with the earlier image: $old"
    elif [ "$ready" != True ]; then echo "it is not ready"
    fi
}

wait_for_pool() {
    say "Waiting for the pool in $name"
    local end=$((SECONDS + WAIT_SECONDS)) now last=
    while now=$(pool_awaits); [ -n "$now" ]; do
        [ "$now" = "$last" ] || echo "$now"
        last=$now
        if [ $SECONDS -ge $end ]; then
            kubectl get pods
            fail "The pool is not ready after $WAIT_SECONDS seconds. To see why:" \
                "kubectl --kubeconfig .kind/$name.kubeconfig describe storagepool default"
        fi
        sleep 3
    done
}

# All clusters of kind are in one network of Docker's, where each node has the Region's port.
endpoint() {
    echo "$(docker inspect --format '{{(index .NetworkSettings.Networks "kind").IPAddress}}' "$CLUSTER-$1-worker"):$REGION_PORT"
}

make_table() {
    kubectl apply --filename examples/manifests/table.yaml
    [ "$REGIONS" = 1 ] || sed "s/stator.eu.example.com:8002/$(endpoint 1)/; s/stator.us.example.com:8002/$(endpoint 2)/" \
        examples/global-tables/global-table.yaml | kubectl apply --filename -
}

wait_for_table() {
    local wait=(kubectl wait --timeout ${WAIT_SECONDS}s)
    say "Waiting for the table in $name"
    "${wait[@]}" --for condition=Ready table/customers
    ! has_secret archive-keys || "${wait[@]}" --for condition=Archiving storagepool/default
    [ "$REGIONS" = 1 ] || "${wait[@]}" --for condition=Replicating globaltable/customers
}

say_how_to_reach() {
    local keys port=$((7990 + 10 * number))
    keys=$(kubectl get secret default-access-keys --template '{{index .data "access-keys" | base64decode}}' | grep -v '^#' | sed -n 1p)
    {
        printf 'export KUBECONFIG=%q\n' "$KUBECONFIG"
        printf 'export AWS_ACCESS_KEY_ID=%q AWS_SECRET_ACCESS_KEY=%q\n' "${keys% *}" "${keys#* }"
        echo "export AWS_ENDPOINT_URL=http://127.0.0.1:$port AWS_REGION=$region AWS_DEFAULT_REGION=$region"
        echo "unset AWS_SESSION_TOKEN"
    } >"$STATE/$name.env"
    cat <<END

Stator is ready in the cluster $name, with the table Customers. To reach it:

    . .kind/$name.env     # points kubectl and the AWS CLI of this shell at it
    kubectl port-forward svc/default-gateway $port:8000 &
    aws dynamodb scan --table-name Customers
END
    ! has_secret archive-keys || echo "    kubectl apply -f examples/backups/backup.yaml"
}

in_each_cluster() {
    local each step
    for each in $(seq "$REGIONS"); do
        use "$each"
        for step in "$@"; do $step; done
    done
}

up() {
    case $REGIONS in 1 | 2) ;; *) fail "REGIONS is 1 or 2 for \`make kind\`, not $REGIONS." ;; esac
    case $ARCHIVE in 0 | 1) ;; *) fail "ARCHIVE is 0 or 1, not $ARCHIVE." ;; esac
    [ -z "${KIND_VALUES:-}" ] || [ -f "$KIND_VALUES" ] || fail "KIND_VALUES names no file: $KIND_VALUES"
    need docker kind kubectl helm
    # A pool cannot stop being a Region.
    ! exists "$CLUSTER-2" || is_foreign "$CLUSTER-2" || REGIONS=2
    in_each_cluster refuse_foreign
    mkdir -p "$STATE" && chmod 700 "$STATE"
    build_image
    [ "$REGIONS" = 1 ] || make_certificates
    in_each_cluster make_cluster load_image install_chart
    in_each_cluster wait_for_pool make_table
    in_each_cluster wait_for_table
    in_each_cluster say_how_to_reach
    printf '\nAfter a change of the code, run `make kind` again. `make kind-down` removes it all.\n'
}

remove_cluster() {
    if is_foreign "$name"; then
        say "The cluster $name was not made by this clone, and is left alone"
    elif exists "$name"; then
        kind delete cluster --name "$name"
    fi
    rm -f "$STATE/$name".{kubeconfig,env,made}
}

down() {
    need docker kind
    REGIONS=2
    mkdir -p "$STATE" # kind locks the kubeconfig there
    in_each_cluster remove_cluster
    rm -rf "$STATE/$CLUSTER-regions"
    rmdir "$STATE" 2>/dev/null || true
    docker rmi "$IMAGE:$CLUSTER" >/dev/null 2>&1 || true
}

case ${1:-} in
    up | down) $1 ;;
    *) fail "usage: $0 up | down" ;;
esac
