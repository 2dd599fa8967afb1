import { setTimeout as sleep } from 'node:timers/promises'
import { faultModels } from 'synod/internal/assembly/names'
import type { Replica } from 'synod/internal/member'
import type { StoreContext } from 'synod/internal/store'
import type { ServerConfig } from '../config/server-config.ts'

/** How many election timeouts to wait: enough for peers that start at the same time to connect and elect a leader. */
const electionTimeoutsMax = 15

/** Waits for a member that has just started to reach a quorum. Returns false if it does not. */
export async function awaitQuorum(
  replica: Pick<Replica<StoreContext>, 'read' | 'status'>,
  { engine, electionTimeout, heartbeatInterval }: ServerConfig,
): Promise<boolean> {
  // With most engines, knowing a leader shows that there is a quorum. A PBFT member computes who its leader is without
  // hearing from anyone, so it has to complete a linearizable read instead.
  const { isByzantine } = faultModels[engine]

  // The callbacks record how that read ends. After a failure, the state is 'none', so the loop below tries again.
  const read = { state: 'none' as 'none' | 'pending' | 'confirmed' }
  const context: StoreContext = {
    readable: () => {
      read.state = 'confirmed'
    },
    failed: () => {
      read.state = 'none'
    },
    applied: () => undefined,
  }

  for (let waited = 0; waited < electionTimeoutsMax * electionTimeout; waited += heartbeatInterval) {
    const hasQuorum = isByzantine ? read.state === 'confirmed' : replica.status.leader !== undefined
    if (hasQuorum) return true

    if (isByzantine && read.state === 'none') {
      read.state = 'pending'
      replica.read(context)
    }
    await sleep(heartbeatInterval)
  }
  return false
}
