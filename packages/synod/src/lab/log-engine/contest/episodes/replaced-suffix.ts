import { within } from '../../../../simulator/index.ts'
import type { Arena } from '../arena.ts'
import type { Contestant } from '../contestant.ts'
import { electionTimeout, type ContestNode } from '../contested-engine.ts'
import type { Requests } from '../requests.ts'

/**
 * An episode in which a journal still holds entries that were replaced, and loses the record that has replaced them:
 *
 * 1. A leader that is cut off stores commands that are never decided. Then its journal is damaged.
 * 2. The next leader repairs it with a snapshot.
 * 3. It loses some records of that repair.
 */
export function damageReplacedSuffix<Message, Durable, State, Node extends ContestNode<State>>(
  arena: Arena<Message, Durable, State, Node>,
  requests: Requests<Message, Durable, State, Node>,
  deposed: Contestant<Message, Durable, Node>,
): void {
  const { stream, network } = arena
  const { id, disk } = deposed

  arena.context.log?.(id, 'is cut off')
  network.connect((from, to) => (from === id || to === id ? 'cut' : 'open'))
  for (let count = within(stream, 3, 8); count > 0; count--) requests.propose(deposed)
  arena.run()
  arena.crash(deposed)
  arena.damaged(deposed, disk.loseSince(disk.end - 1))

  arena.run({ time: 4 * electionTimeout, until: () => arena.leader() !== undefined })
  arena.run()
  const successor = arena.leader()
  if (successor === undefined) return

  const startOfRepair = disk.end
  arena.context.log?.(successor.id, 'takes a snapshot, and keeps no entries')
  arena.act(successor, () => successor.compact(0))
  network.connect(() => 'open')
  arena.start(deposed)

  // A repair may wait for a log that is as long as the lost one.
  for (let tries = 10; tries > 0 && deposed.status.repairing; tries--) {
    arena.fire(successor, 'heartbeat')
    arena.run()
    if (successor.isLeading) requests.propose(successor)
  }
  arena.run()

  arena.crash(deposed)
  arena.damaged(deposed, disk.loseSince(within(stream, startOfRepair, disk.end), within(stream, 1, 4)))
  arena.start(deposed)
}
