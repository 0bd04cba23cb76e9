"""Issue, store and rotate the certificates of a webhook. This package does not import `webhook`.

`authority` creates a certificate authority (CA) and signs server certificates, which this package calls leaves.
`authorities` and `leaf` define the content of the two Secrets, and `bundle` that of a caBundle. `rotation` is a pure
function that returns the next write, given the times of `bundle_tracker`. `stores` reads and writes the Secrets. `dev`
writes certificates to files for local development.

Design decisions:

- A new CA signs only after every `caBundle` has contained it for a minute. Several API servers see a change at
  different times.
- The CAs in a bundle are ordered by age. When the next CA starts to sign, no byte of the bundle changes, and the API
  server keeps its connections.
- A damaged CA Secret, or one that another tool created, is left alone. It may hold the only copy of a key.
- The controller takes the time from the API server's responses. The API server verifies the certificates. A wrong
  clock on the controller's node would replace all of them.
- If the clock is behind, no certificate is issued. Clients with a correct clock would refuse it.
"""
