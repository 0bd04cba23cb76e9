# A small web application that stores orders in PostgreSQL: docs/postgresql.md#connect-an-application.
pkg_origin=acme
pkg_name=orders
pkg_version=1.0.0
# These provide httpd and psql.
pkg_deps=(core/busybox-static core/postgresql15)
pkg_exports=([port]=port)
pkg_exposes=(port)
# The bind supplies only the address, so the application never sees the superuser's password.
pkg_binds_optional=([database]=port)

do_build() {
  return 0
}

do_install() {
  install -D -m 0755 "$PLAN_CONTEXT/orders.sh" "$pkg_prefix/www/cgi-bin/orders"
}
