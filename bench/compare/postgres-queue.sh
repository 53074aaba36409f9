#!/usr/bin/env bash
# Prints the rate of empty jobs in PostgreSQL with SKIP LOCKED, beside which `eng/soak.sh queues` can be read. It starts
# one server with default settings, so there is a single copy. As in KvStore, a claim and a completion each commit.
set -euo pipefail

programs=$(pg_config --bindir)
directory=$(mktemp -d)
cd "$directory"
as_owner=(env)
if [ "$(id -u)" = 0 ]; then
  chown postgres "$directory"
  as_owner=(runuser -u postgres --)
fi
trap '"${as_owner[@]}" "$programs/pg_ctl" -s -D data -m immediate stop; rm -rf "$directory"' EXIT
"${as_owner[@]}" "$programs/initdb" -A trust -U bench data >/dev/null
"${as_owner[@]}" "$programs/pg_ctl" -s -D data -l log -o "-c listen_addresses= -k $directory" start
export PGHOST=$directory PGUSER=bench PGDATABASE=postgres PGOPTIONS=--client-min-messages=warning

cat >job.sql <<'SQL'
UPDATE jobs SET attempts = attempts + 1, claimed = now()
  WHERE id = (SELECT id FROM jobs WHERE claimed IS NULL ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED)
  RETURNING id, payload \gset
DELETE FROM jobs WHERE id = :id;
SQL
for workers in 4 16 64; do
  "$programs/psql" -q -v ON_ERROR_STOP=1 <<'SQL'
DROP TABLE IF EXISTS jobs;
CREATE TABLE jobs (id bigserial PRIMARY KEY, payload text, attempts int DEFAULT 0, claimed timestamptz);
CREATE INDEX ON jobs (id) WHERE claimed IS NULL;
INSERT INTO jobs (payload) SELECT repeat('x', 100) FROM generate_series(1, 51000);
VACUUM ANALYZE jobs;
SQL
  "$programs/pgbench" -n -M prepared -f job.sql -c "$workers" -j 2 -t $((50000 / workers)) |
    sed -n "s/^tps = \([0-9]*\).*/$workers workers: \1 jobs per second/p"
done
