import { setTimeout as sleep } from 'node:timers/promises'
import { connect, GrpcError, withResolvers } from 'synod/internal/grpc'
import type { GrpcChannel } from 'synod/internal/grpc'
import { decode, encode } from '../../../packages/server/src/proto/codec.ts'
import { settleMs } from './health.ts'
import { root, think, violation } from './trial.ts'
import type { Trial } from './trial.ts'

// The checks of the campaign `server` for watches at a single member. They use gRPC directly, as etcd's clients do,
// because Synod's client would hide problems by failing over to another member.
//
// Other workloads write the keys under `kv/`, and list their acknowledged writes in `trial.writes`. `settleMs` is the
// time that a failover may take, and `think` pauses for a random time. A check fails by throwing a `violation`.
// `trial.markInForce` asserts nothing. It records that the run has reached a situation in which a bug would violate
// the guarantee that it is given.

const watchMethod = '/etcdserverpb.Watch/Watch'
/** Opens a watch on all keys under `kv/`. In ASCII, `0` comes right after `/`. */
const watchRequest = encode('WatchRequest', {
  createRequest: { key: Buffer.from('kv/'), rangeEnd: Buffer.from('kv0') },
})

/** Logs in as root if necessary. Returns the metadata for calls that a member must end if it has no leader. */
async function logInRequiringLeader(trial: Trial, channel: GrpcChannel): Promise<Record<string, string>> {
  if (!trial.hasUsers) return { hasleader: 'true' }

  const login = await channel.unary('/etcdserverpb.Auth/Authenticate', encode('AuthenticateRequest', root), {
    timeout: 5000,
  })
  return { hasleader: 'true', token: decode('AuthenticateResponse', login).token }
}

/**
 * The workload of the simulated process `name`, which keeps a watch open at one `member`. The watch requires a leader,
 * so the member must either deliver changes or end it.
 */
export async function watchAt(trial: Trial, name: string, member: string): Promise<void> {
  while (!trial.isEnding) {
    const channel = connect(member, 2379)
    try {
      await watchOnce(trial, name, member, channel)
    } catch (error) {
      if (!(error instanceof GrpcError)) throw error
    }
    channel.close()
    await think(1000)
  }
}

/** Returns when the watch ends, or when a fault between the process and the member excuses it from making progress. */
async function watchOnce(trial: Trial, name: string, member: string, channel: GrpcChannel): Promise<void> {
  const openedAt = trial.now
  const metadata = await logInRequiringLeader(trial, channel)

  const { promise: finished, resolve: finish } = withResolvers<void>()
  let lastResponse: WatchProgress | undefined
  const onMessage = (bytes: Uint8Array): void => {
    const { header, events, canceled } = decode('WatchResponse', bytes)
    // A response without events, such as the first one, has the revision that the watch has reached in its header.
    const revision = events.at(-1)?.kv?.modRevision ?? header?.revision ?? 0
    lastResponse = { revision, at: trial.now }
    if (events.length > 0) trial.count('responses to watches at one member')
    if (canceled) finish()
  }
  channel.stream(watchMethod, { message: onMessage, ended: () => finish() }, { metadata }).send(watchRequest)

  // Once a second, either stop watching or check for progress. This function waits until something calls `finish`.
  const monitor = setInterval(() => {
    if (trial.isEnding || !trial.health.areConnected(name, member, openedAt)) finish()
    else if (lastResponse !== undefined) checkNotStuck(trial, member, openedAt, lastResponse)
  }, 1000)

  await finished
  clearInterval(monitor)
}

/** The revision that a watch's response has reached, and when that response arrived. */
interface WatchProgress {
  readonly revision: number
  readonly at: number
}

/** Throws if the watch has sent nothing for `settleMs`, although it has yet to deliver an acknowledged write. */
function checkNotStuck(trial: Trial, member: string, openedAt: number, lastResponse: WatchProgress): void {
  const guarantee = 'a watch that requires a leader makes progress or ends'
  if (trial.now - openedAt > settleMs) trial.markInForce(guarantee)

  const nextWrite = trial.writes.find(({ revision }) => revision > lastResponse.revision)
  if (nextWrite === undefined) return

  // The watch has owed a response since that write. But each response that it sends while catching up restarts the
  // time.
  const silentSince = Math.max(nextWrite.at, lastResponse.at)
  if (trial.now - silentSince > settleMs)
    throw violation(guarantee, `${member} has not sent revision ${nextWrite.revision}`)
}

/** Checks that many open streams do not block the other calls on their connection. */
export async function checkManyStreams(trial: Trial, member: string): Promise<void> {
  const channel = connect(member, 2379)
  const metadata = await logInRequiringLeader(trial, channel)
  const ignoreResponses = { message: () => undefined, ended: () => undefined }
  for (let i = 0; i < 300; i++) channel.stream(watchMethod, ignoreResponses, { metadata }).send(watchRequest)

  const status = channel.unary('/etcdserverpb.Maintenance/Status', new Uint8Array(0), { metadata })
  const response = await Promise.race([status, sleep(settleMs, undefined, { ref: false })])
  if (response === undefined)
    throw violation('a call succeeds while a healthy majority is reachable', 'a call waits behind 300 open watches')
  channel.close()
}
