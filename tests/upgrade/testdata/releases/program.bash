#!/usr/bin/env bash
# A script written for an earlier release. The first command that fails ends it.
: "${weir:?}" "${policy:?}" "${billing_day:?}"
acme=(--param org=acme)
exits() { ("${@:2}" 2>&1 && exit 99) || [ $? = "$1" ]; }

"$weir" override set "${acme[@]}" --flag PRO --billing-day "$billing_day" --by ann
"$weir" override list | grep 'ann (unverified)'
"$weir" decide --bucket monthly "${acme[@]}" --cost 5000
exits 1 "$weir" why "${acme[@]}" --json | grep '"verdict":{"state":"limited"'

"$weir" policy preview "$policy" --json | grep '"whole":true'
sed 's|POST /chat|POST /talk|' "$policy" >"$policy.moved"
exits 1 "$weir" policy preview "$policy.moved" --json | grep '"unchecked":\["'

"$weir" backup "$policy.backup" --admin "$WEIR_ADMIN,$WEIR_ADMIN"
"$weir" restore "$policy.backup" --admin "$WEIR_ADMIN,$WEIR_ADMIN" --json | grep '"restored":true'
