# The group as this member's Supervisor sees it. The Supervisor renders this file whenever the group changes,
# even while it runs no hooks. MEMBERS includes those that the ring only suspects to be dead.
ROLE='{{#if svc.me.leader}}leader{{/if}}{{#if svc.me.follower}}follower{{/if}}'
ELECTED='{{#if svc.leader}}{{svc.leader.sys.ip}}{{/if}}'
MEMBERS='{{#each svc.members as |member|}}{{member.sys.ip}} {{/each}}'
ALIVE='{{#eachAlive svc.members as |member|}}{{member.sys.ip}} {{/eachAlive}}'
ME='{{svc.me.sys.ip}}'
