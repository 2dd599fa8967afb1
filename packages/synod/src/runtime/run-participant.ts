import { randomBytes } from 'node:crypto'
import {
  overlay,
  type Codec,
  type Dated,
  type Halt,
  type Logger,
  type Mines,
  type NodeId,
  type Ports,
  type Protocol,
  type Reorganizes,
} from '../core/index.ts'
import {
  DirectoryAdmission,
  Joiners,
  joinerTickInterval,
  Participant,
  type OpenProtocol,
  type ParticipantEnvironment,
  type ParticipantObserver,
  type Responds,
} from '../participant/index.ts'
import { startInterval, startTimeout, withResolvers } from '../platform/index.ts'
import { HashSearch } from './hash-search.ts'
import { certificatesIn, type AddressOptions } from './member-addresses.ts'
import { groupOf, joinerUrlProblem, type Group } from './participant-group.ts'
import { nativeDigest } from './signatures.ts'
import { OwnCredentials } from './tls/own-credentials.ts'
import { peerTls } from './tls/peer-tls.ts'
import { startMember, type OpeningMember, type RunningMember } from './start-member.ts'
import type { Identity } from './transport/peer.ts'
import { guardedLogger, silent } from './guarded-logger.ts'

// A _participant_ is one process that runs a protocol, such as Paxos or a blockchain. The participants that are listed
// in the option `members` are the _members_ of their group. A blockchain also admits further participants while it
// runs, which are called _joiners_.

/**
 * The environment that `runParticipant` gives a protocol. Besides messages, records and timers, the protocol can switch
 * to another chain (`Reorganizes`), answer clients (`Responds`), read the date (`Dated`), and search for proofs of work
 * (`Mines`). Signatures are not included, because the caller holds the keys.
 */
export type MachineEnvironment<Message, Durable> = ParticipantEnvironment<Message, Durable> &
  Reorganizes &
  Responds &
  Dated &
  Mines

/** Options for `runParticipant`. */
export interface RunParticipantOptions<
  P extends Protocol<unknown, Message, Durable>,
  Message,
  Durable,
> extends AddressOptions {
  /** The name of this process. It must be a key of `members`, unless `join` is set. */
  readonly node: string
  /**
   * This participant's data directory. No other process may use it. Never restore it from a copy: the participant would
   * forget its later promises, and the others cannot detect that.
   */
  readonly data: string
  /**
   * The name of the group. Participants of different groups refuse each other, so include any setting that must match.
   */
  readonly group: string
  /**
   * Joins a running blockchain under a name that is not in `members`. `group` and the names in `members` must be the
   * same as on the members. Protocols that count their participants, such as Paxos, cannot be joined.
   */
  readonly join?: {
    /** The address at which the members reach this node, as `host:port`. It is also the default for `listen`. */
    readonly address: string
    /**
     * Lets the node sign blocks and votes on a stake chain. Its first start then needs a majority of the members, and
     * they refuse this name with any other disk. Without it, one member is enough, and the disk may be wiped. A miner
     * does not need it. Default: false.
     */
    readonly signs?: boolean
  }
  /**
   * Maximum number of joiners that a blockchain's member serves at once, from 0 to 1,000. A member also remembers each
   * joiner that has set `signs`, and the same limit applies to the total number of those. Default: 16.
   */
  readonly joinersMax?: number
  /**
   * Creates the protocol. `nodes` lists all members, in the same order on each of them. If the protocol has the field
   * `admitsJoiners: true`, as the blockchains do, a member's array also contains the joiners while they are connected.
   */
  readonly make: (env: MachineEnvironment<Message, Durable>, nodes: readonly NodeId[]) => P
  readonly codec: Codec<Message, Durable>
  /** Receives decisions. After a restart, the protocol reports its earlier decisions again. */
  readonly observer?: ParticipantObserver<P, Durable>
  /** Called if the participant stops by itself after it has started, for example after a disk failure. */
  readonly onHalt?: (reason: Halt) => void
  /** Maximum number of hashes per second that a miner tries. Default: unlimited. */
  readonly hashRate?: number
  /** The size of a journal segment file in bytes. Each record must fit in one segment. Default: 16 MiB. */
  readonly segmentBytes?: number
  /** Receives log messages. By default nothing is logged. */
  readonly log?: Logger
}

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
const defaultSegmentBytes = 16 * 1024 * 1024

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
  const group = groupOf(options)
  const { node, data, log = silent, onHalt = nothing, hashRate } = options
  const guardedLog = guardedLogger(log)
  const certificates = certificatesIn(options)
  const credentials = certificates && new OwnCredentials(certificates, guardedLog, node)

  // The protocol needs `search`, and `search` must call into the protocol when it finds a proof of work. To break that
  // cycle, `search` refers to two variables that are assigned during the start, before it begins to run.
  /** The participant, once it has been created. */
  let opened: OpeningParticipant<P, Message, Durable> | undefined
  /** Runs a call into the participant. An exception halts the participant, and after a halt the call is dropped. */
  let enter: (call: () => void) => void = nothing
  const search = new HashSearch({ found: (timer) => enter(() => opened?.host.timeout(timer)), hashRate })

  // `close` waits for this. It resolves when the records are durable, the participant halts, or the time is up.
  const readyToClose = withResolvers<void>()

  try {
    const running = await startMember({
      directory: data,
      listen: group.listen,
      tls: credentials && peerTls(credentials, group.members),
      log: guardedLog,
      forgetsFormerPeers: true,
      onHalt: (reason) => {
        search.close()
        readyToClose.resolve()
        onHalt(reason)
      },
      open: (ports) => {
        opened = openParticipant(options, group, ports, search)
        return opened
      },
    })

    enter = (call) => running.enter(call)
    search.begin()
    credentials?.watch()
    const ticker = opened?.joiners && watchJoiners(opened.joiners, running)

    return {
      call: <Result>(input: (protocol: P) => Result) => {
        let result: Result | undefined
        enter(() => {
          result = opened?.host.call(input)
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
        enter(() => opened?.host.onceDurable(() => readyToClose.resolve()))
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

/** Periodically tells `joiners` how many bytes each joiner has sent, so that it can remove those that are silent. */
function watchJoiners(joiners: Joiners, running: RunningMember): NodeJS.Timeout {
  const receivedBytesFrom = (id: NodeId): number => running.peers.get(id)?.receivedBytes ?? 0
  const ticker = startInterval(() => running.enter(() => joiners.tick(receivedBytesFrom)), joinerTickInterval)

  // A participant that has halted must not keep its process alive.
  return ticker.unref()
}

/**
 * Derives the cluster ID, by which participants recognize that they belong to the same group. The members' addresses
 * are no part of it, because they may change.
 */
function clusterOf(group: string, members: readonly NodeId[]): string {
  const description = JSON.stringify(['participants', group, members])
  return nativeDigest(Buffer.from(description)).slice(0, 16)
}

/** A participant that has been created, and may still be reading its directory. `host` is the participant itself. */
interface OpeningParticipant<P extends Protocol<unknown, Message, Durable>, Message, Durable> extends OpeningMember {
  readonly host: Participant<P, Message, Durable>
  /** Undefined if this participant is a joiner itself, or its `joinersMax` is 0. */
  readonly joiners: Joiners | undefined
}

/** Builds the participant around the user's protocol, and starts to read its directory. */
function openParticipant<P extends Protocol<unknown, Message, Durable> & OpenProtocol, Message, Durable>(
  options: RunParticipantOptions<P, Message, Durable>,
  group: Group,
  ports: Ports,
  search: HashSearch,
): OpeningParticipant<P, Message, Durable> {
  const { node: id, codec, observer = {}, segmentBytes = defaultSegmentBytes } = options
  const { role, contacts, joinersMax } = group
  const { protocol } = codec
  const cluster = clusterOf(options.group, group.members)
  // The protocol and `Joiners` share this array: `Joiners` adds and removes the joiners as they come and go.
  const nodes = [...group.members]

  const urlProblem = (url: string): string | undefined => joinerUrlProblem(url, options)
  // `left` and `admitsJoiners` use `host`, which is created below, before either is called.
  const left = (joiner: NodeId): void => host.forget(joiner)
  const admitsJoiners = (): boolean => host.protocol.admitsJoiners === true
  const joiners =
    joinersMax === 0 ? undefined : new Joiners({ ports, contacts, nodes, max: joinersMax, urlProblem, left })

  // The admission decides when this participant may start, and which peers may connect to it. The random disk ID is
  // used only if the directory is new.
  const admission = new DirectoryAdmission({
    ports,
    contacts,
    role,
    isOpen: admitsJoiners,
    joiners,
    identity: { cluster, self: id, diskId: randomBytes(16).toString('hex'), protocol },
    failed: (error) => ports.halt({ code: 'disk', message: error.message, cause: error }),
  })

  const miningServices: Dated & Mines = {
    date: () => Date.now(),
    mine: (...args) => search.mine(...args),
    minedNonce: (...args) => search.minedNonce(...args),
  }

  const host: Participant<P, Message, Durable> = new Participant({
    id,
    ports,
    contacts: { ...contacts, [id]: group.ownContact },
    admission,
    // `overlay` returns an environment that has the methods of both objects.
    make: (env) => options.make(overlay(env, miningServices), nodes),
    codec,
    observer,
    segmentBytes,
    waitsForLinks: true,
  })

  if (role !== 'member' && !admitsJoiners())
    throw new TypeError(`join: ${protocol} has a fixed set of participants, so ${id} must be one of the members`)

  // The role `observer`, which is unrelated to the option of that name, is that of a joiner without `signs`. Its disk
  // may have been wiped, and it would then have forgotten its earlier votes. So it must not vote at all.
  if (role === 'observer') host.protocol.abstain?.()

  const identity = new Promise<Identity>((resolve) => {
    host.open((participant) => {
      // There is no disk ID only if the participant has halted. `startMember` then fails with the reason for the halt.
      if (participant?.diskId !== undefined) resolve({ cluster, id, diskId: participant.diskId, protocol })
    })
  })
  return { host, identity, joiners }
}
