"""Show the three ways to use the webhook, with which the demo begins.

`chapters` runs the commands, and `injection` describes a pod before and after the webhook.
"""
