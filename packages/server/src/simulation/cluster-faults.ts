import { dropped, type FaultKind } from './fault-types.ts'
import type { Operator } from './operator.ts'
import type { Machine } from './os/machine.ts'
import { retransmissionMs } from './os/network.ts'
import type { Route } from './os/network.ts'

// The faults that need the `Operator`, which does what a cluster's human operator does: compactions, replacements of
// members, and restores from a backup.
//
// A fault's `begin` starts it on the machine `target`, and returns the function that ends it. The other fields mean:
//
// - `sequence: 'extra'`: the fault begins at random times, but is off by default.
// - `lingers`: its effects go on after it is ended, until it calls `markEffectsOver`.
// - `hidesEnd`: the run's timeline gets no line for its end.

/** Cuts clients off from the members for a while, and then compacts the history that their watches have missed. */
export const compaction: FaultKind = {
  affects: 'cluster',
  sequence: 'extra',
  lingers: true,
  membersMin: 1,
  begin: ({ target }, { operator, markEffectsOver }) => {
    // Make watches fall behind: drop the packets from members to clients that the target sends or should receive.
    const { network } = target.site
    const blockedRoutes = new WeakSet<Route>()
    // The callback returns a packet's extra delay, or `dropped`.
    const repairLinks = network.disturb((route) => {
      const { from, to } = route
      const involvesTarget = from === target || to === target
      const isFromMemberToClient = operator.isMember(from) && !operator.isMember(to)
      if (!involvesTarget || !isFromMemberToClient) return 0

      blockedRoutes.add(route)
      return dropped
    })

    const afterCompaction = (): void => {
      // Once the links work again, TCP would retransmit the changes that a watch has missed, and the compaction would
      // go unnoticed. So reset the blocked connections when their retransmissions arrive.
      const stopResets = network.resetOn((route) => blockedRoutes.has(route))
      network.schedule.after(retransmissionMs, stopResets)
      repairLinks()
      markEffectsOver()
    }

    // When the fault ends, compact first, and only then repair the links.
    return () => operator.run(operator.compact(), afterCompaction)
  },
}

/** Why the operator cannot replace this member or take a backup from it now, or undefined if it can. */
function obstacleToOperation(target: Machine, operator: Operator): string | undefined {
  if (!operator.isMember(target)) return 'name a member'
  if (operator.isBusy || !operator.hasData(target))
    return 'a replacement or a restore is in progress. Wait for world.heal()'
  return undefined
}

/** Removes a member when the fault begins, and adds a new one at the same address when it ends. */
export const replaceMember: FaultKind = {
  affects: 'cluster',
  sequence: 'extra',
  lingers: true,
  membersMin: 3,
  obstacle: obstacleToOperation,
  begin: ({ target }, { operator, random, markEffectsOver }) => {
    // The operator removes the member now, and waits with adding its replacement until the fault has been ended.
    let hasEnded = false
    const replacement = operator.replace(target, () => hasEnded, random)
    operator.run(replacement, markEffectsOver)
    return () => {
      hasEnded = true
    }
  },
}

/** Takes a backup when the fault begins, and restores the whole cluster from it when it ends. */
export const restore: FaultKind = {
  affects: 'cluster',
  sequence: 'extra',
  hidesEnd: true,
  membersMin: 1,
  obstacle: obstacleToOperation,
  // `backUp` returns the function that restores the backup, so the restore happens when the fault ends.
  begin: ({ target }, { operator }) => operator.backUp(target),
}
