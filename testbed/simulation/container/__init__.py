"""Run one simulated Supervisor as the first process of a real container, with a real Redis as its service.

The Supervisor is the same model as everywhere else. Its messages to other members cross the pods' real `network`, so
they are lost when a node is off or cut off. `redis` follows its elections. `testbed.node.redis_image` builds the image.
"""
