#!/usr/bin/env bash
# A script written for release 04d4559. The first command that fails ends it.
: "${weir:?}" "${policy:?}" "${billing_day:?}"
acme=(--param org=acme)
exits() { ("${@:2}" 2>&1 && exit 99) || [ $? = "$1" ]; }

"$weir" override set "${acme[@]}" --flag PRO --billing-day "$billing_day" --by ann
"$weir" override set "${acme[@]}" --name launch --extra monthly=1,000 --for 3d --reason "ticket 4711"
"$weir" decide --bucket monthly "${acme[@]}" --cost 4500 --json | grep '"limit":6000,.*"used":4500' | grep notify:monthly:50
"$weir" usage monthly --above 70% --csv | grep '^monthly,acme,4500,6000,'
"$weir" usage "${acme[@]}" --json | grep '"key":{"org":"acme"},"used":4500,"limit":6000,'
"$weir" usage monthly --previous
"$weir" why "${acme[@]}" | grep launch

"$weir" override list --csv >"$policy.csv"
"$weir" override remove "${acme[@]}" --name launch
exits 1 "$weir" override remove "${acme[@]}" --name launch
"$weir" override import "$policy.csv" --dry-run
"$weir" override import - <"$policy.csv"
"$weir" override list "${acme[@]}" --json | grep '"name":"launch","extra":{"monthly":1000}'

"$weir" block "${acme[@]}" --for 1h --reason spam
exits 1 "$weir" decide --bucket monthly "${acme[@]}"
"$weir" unblock "${acme[@]}"

for bucket in codes batch; do
  "$weir" decide --bucket $bucket "${acme[@]}"
  "$weir" decide --bucket $bucket "${acme[@]}"
  exits 1 "$weir" decide --bucket $bucket "${acme[@]}"
  "$weir" decide --bucket $bucket "${acme[@]}" --action reset --by ann
done
"$weir" decide --bucket sms "${acme[@]}"
"$weir" decide --bucket sms "${acme[@]}" --can-wait --json | grep '"delay":3'

"$weir" purge --dry-run --up-to 1 --json | grep '"dry_run":true'
"$weir" dismiss
("$weir" status --json || [ $? = 1 ]) | grep '"rollback":{"release":'

printf '{"time":"2026-01-01T00:00:00Z","method":"POST","path":"/chat","ip":"203.0.113.7","team":"%s","n":2000}\n' acme globex >"$policy.log"
fields=(--time-field time --method-field method --path-field path --address-field ip --param-field org=team --cost-field n)
"$weir" replay --policy "$policy" --overrides "$policy.csv" "${fields[@]}" --json "$policy.log" | grep '"requests":2,"refused":1,'
