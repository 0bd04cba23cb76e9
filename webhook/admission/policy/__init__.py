"""Read a policy, and apply its rules to pods.

- Reading: `grammar.py` and `values.py` declare the keys of a policy with the building blocks in `shapes.py`.
  `reader.py` uses them to turn a file into a `PolicyDocument`, and `lint.py` warns about rules without effect.
  `loaded.py` reloads the file when it changes.
- Applying: `policy.py` matches the rules against a pod (`subject.py`), and combines them into the `Rules` that the
  engine takes. `follow.py` checks the channel of a workload.
- Tools: `cases.py` reads policy tests. `gaps.py` finds ways around a rule, with `image_spellings.py`.

Design decisions:

- Policies are read by our own schema library, `shapes.py`. JSON Schema cannot express all rules, and its validators
  name neither the line nor what to write instead.
"""
