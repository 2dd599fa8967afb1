import { setTimeout as sleep } from 'node:timers/promises'
import { faultModels } from 'synod/internal/assembly/names'
import type { Replica } from 'synod/internal/member'
import type { StoreContext } from 'synod/internal/store'
import type { ServerConfig } from './config/server-config.ts'

/** Enough for peers that start at the same time to connect and elect a leader. */
const electionTimeoutsMax = 15

/** Waits for a member that has just started to reach a quorum. Returns false if it does not. */
export async function awaitQuorum(
  replica: Pick<Replica<StoreContext>, 'read' | 'status'>,
  { engine, electionTimeout, heartbeatInterval }: ServerConfig,
): Promise<boolean> {
  const read = { state: 'none' as 'none' | 'pending' | 'confirmed' }
  const context: StoreContext = {
    readable: () => (read.state = 'confirmed'),
    failed: () => (read.state = 'none'),
    applied: () => undefined,
  }
  for (let waited = 0; waited < electionTimeoutsMax * electionTimeout; waited += heartbeatInterval) {
    // A PBFT replica knows its primary without hearing from it, so only a read shows that there is a quorum.
    if (!faultModels[engine].isByzantine) {
      if (replica.status.leader !== undefined) return true
    } else if (read.state === 'confirmed') return true
    else if (read.state === 'none') {
      read.state = 'pending'
      replica.read(context)
    }
    await sleep(heartbeatInterval)
  }
  return false
}
