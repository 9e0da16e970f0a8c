#!/usr/bin/env bash
# A script written for release d90716a. The first command that fails ends it.
: "${weir:?}" "${policy:?}" "${billing_day:?}"
acme=(--param org=acme)
exits() { ("${@:2}" 2>&1 && exit 99) || [ $? = "$1" ]; }

"$weir" override set "${acme[@]}" --flag PRO --billing-day "$billing_day" --by ann
"$weir" override set "${acme[@]}" --name top-up --extra monthly=100 --until period-end
"$weir" override remove "${acme[@]}" --name top-up --reason mistake
"$weir" decide --bucket monthly "${acme[@]}" --cost 4500
"$weir" decide --bucket monthly "${acme[@]}" --action refund --cost 500 --by bob --reason "ticket 4711"
"$weir" history "${acme[@]}" --json | grep '"action":"refund","name":"monthly","units":500,.*"by":"bob","reason":"ticket 4711"'
WEIR_JSON=true "$weir" history "${acme[@]}" | grep '"action":"remove","name":"top-up",.*"reason":"mistake"'

"$weir" policy preview "$policy"
sed 's/PRO: 5000/PRO: 4000/' "$policy" >"$policy.lower"
exits 1 "$weir" policy preview "$policy.lower" --json | grep '"locked_out":1'
printf 'params.org,limits.monthly\nacme,10\n' | "$weir" override import - --dry-run --json | grep '"locked_out":1'

"$weir" decide --bucket login "${acme[@]}"
exits 1 "$weir" decide --bucket login "${acme[@]}" --cost 2 --json | grep '"acme is locked"'
exits 1 "$weir" decide --bucket login "${acme[@]}"
"$weir" decide --bucket login "${acme[@]}" --ip 198.51.100.7
"$weir" decide --bucket login "${acme[@]}" --action reset
"$weir" decide --bucket login "${acme[@]}"

"$weir" backup "$policy.backup"
"$weir" restore "$policy.backup" --dry-run --json | grep '"restored":false'
"$weir" backup - >"$policy.backup"
"$weir" restore - --by ann --json <"$policy.backup" | grep '"restored":true'
"$weir" usage "${acme[@]}" --json | grep '"used":4000,"limit":5000,'
