"""Read a policy, and apply its rules to pods.

`shapes`, `grammar` and `schema` read the file, `document` and `policy` apply it, and `loaded` keeps the one in force.
"""
