"""`habitat-webhook ring`. `group` lists the subcommands, and every other module is one of them."""
