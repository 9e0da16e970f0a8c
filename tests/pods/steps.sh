#!/usr/bin/env bash
# What scripts/pods does to the release "limits", and the ledger of its requests.
: "${work:?}" "${api_port:?}" "${admin_port:?}"

fail() { echo "FAILED: $*" >&2; exit 1; }

# policy prints a policy with the given monthly limit.
policy() {
  cat <<END
version: 1
buckets:
  monthly: {limit: $1, period: month, key: [params.org], report: true}
routes:
  GET /orgs/:org: [monthly]
END
}

# deploy installs or upgrades a release, with the values in $work and further flags.
deploy() {
  helm upgrade --install "$1" docs/deploy/helm -f tests/pods/values.yaml --set-file "policy=$work/policy.yaml" --timeout 10m "${@:2}"
}

# settle waits until the given number of nodes run, and report no fault.
settle() {
  kubectl rollout status statefulset/limits-weir --timeout 10m >/dev/null
  eventually has_pods "$1"
  eventually kubectl exec limits-weir-0 -- /weir status --timeout 30s
}

has_pods() { [ "$(kubectl get pods -l app.kubernetes.io/instance=limits,app.kubernetes.io/component=node -o name | wc -l)" = "$1" ]; }

token() { kubectl get secret limits-weir -o "jsonpath={.data.$1-token}" | base64 -d; }

# expose makes a Service answer at the address of the virtual machine, too.
expose() { kubectl patch service "$1" -p "{\"spec\": {\"externalIPs\": [$2]}}" >/dev/null; }

# usage prints the report of the exposed release. It asks as a billing system would: by the Service's name.
usage() {
  curl -sf -m 60 -H "Host: ${1:-limits-weir}-admin.shop" -H "Authorization: Bearer $(token overrides)" \
    "http://127.0.0.1:$admin_port/v1/usage?bucket=monthly"
}

has_limit() { usage | jq -e --argjson limit "$1" '[.usage[].limit] | unique == [$limit]'; }

is_ready() { curl -sf -m 5 "http://127.0.0.1:$api_port/readyz" >/dev/null; }

# send_requests sends requests for 20 customers until $work/pause exists. The ledger has the outcome of each.
send_requests() {
  local i=0 org answer bearer
  bearer=$(token decide)
  until [ -e "$work/pause" ]; do
    org=org$((i++ % 20))
    answer=$(curl -s -m 60 "http://127.0.0.1:$api_port/v1/decide" -H "Authorization: Bearer $bearer" -H 'Content-Type: application/json' \
      -d "{\"method\": \"GET\", \"path\": \"/orgs/$org\", \"caller\": {\"account\": \"ann\"}}") || true
    if [[ $answer == *'"allowed":true'*'"degraded":true'* ]]; then # emulated nodes stall, and then seem to have failed
      echo "$org degraded $answer" >>"$work/ledger"
    elif [[ $answer == *'"allowed":true'* ]]; then
      echo "$org allowed" >>"$work/ledger"
    else
      echo "$org failed $answer" >>"$work/ledger"
      until is_ready || [ -e "$work/pause" ]; do sleep 1; done
    fi
    sleep 0.2
  done
}

# compare checks each customer's count. A request that has failed or was degraded may or may not have counted.
compare() {
  usage "$@" | jq -r '.usage[] | "\(.key.org) counted \(.used)"' | cat - "$work/ledger" | awk '
    { orgs[$1]; units = $2 == "counted" ? $3 : 1; n[$1, $2] += units; sum[$2] += units }
    END {
      printf "   allowed %d, degraded %d, failed %d; counted %d\n", sum["allowed"], sum["degraded"], sum["failed"], sum["counted"]
      for (org in orgs) {
        excess = n[org, "counted"] - n[org, "allowed"]
        if (excess < 0 || excess > n[org, "degraded"] + n[org, "failed"]) { print "   " org " is off by " excess; wrong = 1 }
      }
      exit wrong || !sum["allowed"]
    }' || fail "the counts differ from $work/ledger"
}

# under_load runs a step under steady requests, and compares the counts afterwards.
under_load() {
  echo "== $*"
  rm -f "$work/pause"
  send_requests &
  local sender=$!
  "$@" >>"$work/steps.log" 2>&1
  sleep 3
  touch "$work/pause"
  wait "$sender"
  compare
}

install_release() {
  echo "== install"
  kubectl create namespace shop
  kubectl label namespace shop pod-security.kubernetes.io/enforce=restricted
  eventually kubectl get serviceaccount default
  kubectl create -f - <<<'{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: backups},
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}'
  policy 100000 >"$work/policy.yaml"
  deploy limits
  settle 3
  expose limits-weir '"10.0.2.15"'
  expose limits-weir-admin '"10.0.2.15"'
  eventually is_ready
}

test_release() { helm test limits --logs --timeout 10m; }

mistype_policy() {
  local said
  policy 100000 | sed s/period/peroid/ >"$work/mistyped.yaml"
  said=$(deploy limits --set-file "policy=$work/mistyped.yaml" 2>&1) && fail "a mistyped policy was accepted"
  echo "$said"
  [[ $said == *policy.yaml:3:*peroid* ]] || fail "Helm has not printed the error of the policy"
  [[ $(kubectl get configmap limits-weir -o yaml) != *peroid* ]] || fail "the nodes have got the mistyped policy"
}

edit_policy() {
  policy 200000 >"$work/policy.yaml"
  deploy limits
  eventually has_limit 200000
  settle 3
}

scale() {
  deploy limits --set "image.tag=2,replicas=$1"
  settle "$1"
}

upgrade() { scale 3; }

delete_pod() {
  kubectl delete pod limits-weir-0
  eventually kubectl wait --for condition=Ready pod/limits-weir-0
  settle 3
}

has_primary() {
  kubectl exec limits-weir-1 -- /weir status --timeout 30s --json | jq -e '.primary == "limits-weir-0"' &&
    kubectl get endpointslices -l kubernetes.io/service-name=limits-weir-0 -o json |
    jq -e '[.items[].endpoints[].targetRef.name] == ["limits-weir-0"]'
}

# add_primary changes the layout in a rolling restart. The later steps keep it.
add_primary() {
  deploy limits --set image.tag=2,primary=true
  settle 3
  eventually has_primary
}

delete_all_pods() {
  kubectl delete pod limits-weir-{0,1,2}
  eventually kubectl wait --for condition=Ready pod/limits-weir-{0,1,2}
  settle 3
}

run_job() {
  kubectl create job "$1" --from "cronjob/$1"
  kubectl wait --for condition=Complete "job/$1" --timeout 10m
  kubectl logs "job/$1"
}

# restore_elsewhere restores a backup into a second release. That one shares the Secret, but must stay a cluster of its own.
restore_elsewhere() {
  echo "== back up, and restore into a second release"
  run_job limits-weir-backup
  deploy copy --set existingSecret=limits-weir,replicas=1 >/dev/null
  kubectl rollout status statefulset/copy-weir --timeout 10m
  expose limits-weir-admin ""
  expose copy-weir-admin '"10.0.2.15"'
  eventually usage copy-weir
  [ "$(usage copy-weir | jq .total)" = 0 ] || fail "the second release has the counts of the first"
  run_job copy-weir-restore
  compare copy-weir
}

run_steps() {
  install_release
  under_load test_release
  under_load mistype_policy
  under_load edit_policy
  under_load upgrade
  under_load scale 4
  under_load scale 3
  under_load add_primary
  under_load delete_pod
  ! grep " failed" "$work/ledger" || fail "requests have failed, although nodes were running"
  under_load delete_all_pods
  under_load run_job limits-weir-backup
  kubectl delete job limits-weir-backup
  restore_elsewhere
}
