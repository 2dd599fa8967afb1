import { present, type NodeId, type Protocol, type TimerName } from '../core/index.ts'
import { joinerTickInterval, type Joiners } from '../participant/index.ts'
import { startInterval, startTimeout, withResolvers } from '../platform/index.ts'
import { HashSearch } from './hash-search.ts'
import { certificatesIn } from './member-tls.ts'
import { groupOf } from './participant-group.ts'
import { OwnCredentials } from './tls/own-credentials.ts'
import { peerTls } from './tls/peer-tls.ts'
import { startMember, type RunningMember } from './start-member.ts'
import { guardedLogger } from './guarded-logger.ts'
import { standardErrorLogger } from './standard-error-logger.ts'
import { openParticipant, type OpeningParticipant } from './open-participant.ts'
import type { RunParticipantOptions } from './participant-options.ts'

// A _participant_ is one process that runs a protocol, such as Paxos or a blockchain. The participants that are listed
// in the option `members` are the _members_ of their group. A blockchain also admits further participants while it
// runs, which are called _joiners_.

/** A participant that runs in this process. */
export interface RunningParticipant<P> {
  /**
   * Calls `input` with the protocol, for example to propose a value, and returns its result. Returns undefined without
   * calling it if this participant has not been admitted yet, or if it has stopped. If `input` throws, the participant
   * halts, because the protocol's state may be half changed.
   */
  call<Result>(input: (protocol: P) => Result): Result | undefined
  /**
   * Whether it is connected to all other members. A message waits up to 5 seconds for the first connection to its
   * receiver. Later messages to a disconnected participant are lost.
   */
  readonly isConnected: boolean
  /** Waits up to 3 seconds for its records to become durable, and stops. The next start resumes from those records. */
  close(): Promise<void>
}

/** How long `close` waits for a disk that is full or hangs. */
const closeTimeout = 3000
const nothing = (): void => undefined

/**
 * Runs one participant of a protocol, such as Paxos or proof of work, in this process. It keeps its journal in a
 * directory and talks to the other participants over TCP. On its first start, the protocol begins only after all other
 * members have accepted its connection. A blockchain also admits further nodes while it runs (see `join`).
 *
 * ```ts
 * const paxos = await runParticipant({
 *   node: 'a', data: './data/a', group: 'color',
 *   members: { a: 'localhost:7001', b: 'localhost:7002', c: 'localhost:7003' },
 *   make: (env, nodes) => new Paxos(env, nodes, defaultPaxosOptions),
 *   codec: paxosCodec,
 *   observer: { decides: (_, __, command) => console.log(command) },
 * })
 * ```
 */
export async function runParticipant<P extends Protocol<unknown, Message, Durable>, Message, Durable>(
  options: RunParticipantOptions<P, Message, Durable>,
): Promise<RunningParticipant<P>> {
  // `group` has the validated membership: the members' IDs, and the address on which this participant listens.
  const group = groupOf(options)
  const { node, data, log = standardErrorLogger, hashRate } = options
  const guardedLog = guardedLogger(log)
  const onWait = (message: string): void => guardedLog.warn(`node ${node} ${message}`)

  // Both of these are undefined without TLS.
  const certificates = certificatesIn(options)
  const credentials = certificates && new OwnCredentials(certificates, guardedLog, node)

  // `search` tries nonces for a proof-of-work protocol, and stays idle for any other. It reports a solution as if one
  // of the protocol's timers had fired. Each of the two needs the other, so `onProofFound` starts as a placeholder. It
  // is replaced below, before `search.begin()` lets the search run.
  let onProofFound: (timer: TimerName) => void = nothing
  const search = new HashSearch({ found: (timer) => onProofFound(timer), hashRate })

  // `close` waits for this. It resolves when the records are durable, the participant halts, or the time is up.
  const readyToClose = withResolvers<void>()

  try {
    // `startMember` locks the directory, and then calls `open` with the clock, the disk and the network (the ports).
    // So `opened` is set by the time that `startMember` returns.
    let opened: OpeningParticipant<P, Message, Durable> | undefined
    const running = await startMember({
      directory: data,
      listen: group.listen,
      tls: credentials && peerTls(credentials, group.members),
      log: guardedLog,
      // Discard the traffic statistics of a peer that has left.
      forgetsFormerPeers: true,
      onHalt: (reason) => {
        search.close()
        readyToClose.resolve()
        options.onHalt?.(reason)
      },
      open: (ports) => {
        opened = openParticipant(options, group, ports, search, onWait)
        return opened
      },
    })

    const { host: participant, joiners } = present(opened, 'a participant that runs has been opened')

    // Every call into the participant goes through `running.enter`. If the call throws, the participant halts, and
    // later calls are dropped.
    onProofFound = (timer) => running.enter(() => participant.timeout(timer))
    search.begin()

    // Start the periodic checks, for renewed certificate files, silent joiners and long waits.
    credentials?.watch()
    const ticker = startTicker(participant, joiners, running)

    return {
      call: <Result>(input: (protocol: P) => Result) => {
        let result: Result | undefined
        running.enter(() => {
          result = participant.call(input)
        })
        return result
      },
      get isConnected() {
        return group.members.every((other) => other === node || running.peers.get(other)?.connected === true)
      },
      close: async () => {
        search.close()
        credentials?.close()
        clearInterval(ticker)

        const timeout = startTimeout(() => readyToClose.resolve(), closeTimeout)
        running.enter(() => participant.onceDurable(() => readyToClose.resolve()))
        await readyToClose.promise
        clearTimeout(timeout)

        await running.close()
      },
    }
  } catch (error) {
    search.close()
    throw error
  }
}

/**
 * Periodically has the participant report its long waits, and tells `joiners` how many bytes each joiner has sent, so
 * that it can remove those that are silent.
 */
function startTicker(
  participant: { reportWaits(): void },
  joiners: Joiners | undefined,
  running: RunningMember,
): NodeJS.Timeout {
  const receivedBytesFrom = (id: NodeId): number => running.peers.get(id)?.receivedBytes ?? 0
  const tick = (): void => {
    joiners?.tick(receivedBytesFrom)
    participant.reportWaits()
  }
  const ticker = startInterval(() => running.enter(tick), joinerTickInterval)

  // A participant that has halted must not keep its process alive.
  return ticker.unref()
}
