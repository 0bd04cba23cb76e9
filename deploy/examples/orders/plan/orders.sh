#!/bin/sh
# Handle one request. `POST /cgi-bin/orders?ID` stores an order, and `GET /cgi-bin/orders` lists all orders.

RETRY_SECONDS=30

respond() {
  printf 'Status: %s\r\nContent-Type: text/plain\r\n\r\n%s\n' "$1" "$2"
  exit
}

if [ "$REQUEST_METHOD" = POST ]; then
  [ -n "$QUERY_STRING" ] || respond '400 Bad Request' 'Name the order, as in /cgi-bin/orders?first.'
  # An attempt that failed may have committed, so the statement must be safe to repeat.
  # Unlike DO NOTHING, an update also makes the repetition wait until a follower has the row.
  statement="INSERT INTO orders VALUES (:'id') ON CONFLICT (id) DO UPDATE SET received = now() RETURNING id"
else
  statement='SELECT id FROM orders ORDER BY received'
fi

# Each attempt opens a new connection. `timeout` closes it, whereas canceling a waiting commit would report success.
deadline=$(($(date +%s) + RETRY_SECONDS))
until rows=$(echo "$statement" | timeout 10 psql -XAtqw -v ON_ERROR_STOP=1 -v "id=$QUERY_STRING"); do
  [ "$(date +%s)" -lt "$deadline" ] || respond '503 Service Unavailable' 'The query failed. Repeat the request.'
  sleep 1
done
respond '200 OK' "$rows"
