/**
 * The _lobby_ is where a real process with an empty directory waits until a `Discovery` has decided how it must start.
 * It listens on the peer port, so that its peers can learn that it is empty. It writes nothing.
 *
 * @module
 */
import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { isError, printable, type DiskError, type Host, type Logger, type Ports } from '../../core/index.ts'
import type { Identity } from '../../member/index.ts'
import type { DataDirectory } from '../../runtime/disk/data-directory.ts'
import { GuardedHost } from '../../runtime/guarded-host.ts'
import { silent } from '../../runtime/guarded-logger.ts'
import { dataDirectories, nativeChecksum } from '../../runtime/index.ts'
import type { StartMemberOptions } from '../../runtime/start-member.ts'
import type { StartWaits } from '../../runtime/start-waits.ts'
import { storedIdentity } from '../../runtime/stored-identity.ts'
import { defaultLimits } from '../../runtime/transport/limits.ts'
import { Transport } from '../../runtime/transport/transport.ts'
import type { Decision, Newcomer } from './decision.ts'
import { Discovery, type DiscoveryHost } from './discovery.ts'
import type { FoundingMark } from './founding-mark.ts'
import { answering, askPeer } from './inquiries.ts'

interface LobbyOptions extends Pick<StartMemberOptions, 'directory' | 'listen' | 'tls'> {
  readonly newcomer: Omit<Newcomer, 'unused'>
  readonly waits: StartWaits
  /** Runs once the decision is to found a cluster. The directory is unlocked then, but the peers still get answers. */
  readonly beforeFounding: (mark: FoundingMark) => Promise<void>
}

/** The identity of the lobby's transport, which never sends it, because it connects to no member. */
const placeholder = { cluster: '', id: 'lobby', diskId: '', protocol: '' }

/** Replicas start some seconds apart. A longer wait is worth a warning. */
const quietMs = 5000
/** How often the warning is repeated while its reason stays the same. */
const reminderMs = 60_000

/** Returns how the member must start, or undefined at once if its directory has data. */
export async function waitInLobby(options: LobbyOptions): Promise<Decision | undefined> {
  // It is too early to warn that the member would start empty beside other files: one of them may yet be imported.
  const directory = await dataDirectories.lock(options.directory, silent, options.waits)
  let transport: Transport | undefined

  try {
    let decision: Decision
    try {
      const contents = await readContents(directory)
      if (contents === 'data') return undefined

      const discovery = new Discovery({ ...options.newcomer, unused: contents }, discoveryHost(options))
      transport = answeringTransport(discovery, options)
      await transport.start(placeholder)
      decision = await askUntilDecided(discovery, options.waits)
    } finally {
      directory.release()
    }

    if (decision.type === 'found') await options.beforeFounding(decision.mark)
    return decision
  } finally {
    await transport?.close()
  }
}

async function readContents(directory: DataDirectory): Promise<Identity | 'data' | undefined> {
  // No member is running, so the disk's callbacks are called directly.
  const disk = directory.openDisk((call) => call())
  try {
    return await contentsOf({ disk, checksum: nativeChecksum })
  } finally {
    await disk.close()
  }
}

/** Returns 'data', or else the identity of a directory that is formatted but has never been used. */
export async function contentsOf(ports: Pick<Ports, 'disk' | 'checksum'>): Promise<Identity | 'data' | undefined> {
  const stored = await storedIdentity(ports)
  if (stored !== undefined) return stored.isUsed ? 'data' : stored

  // A directory that has lost only its identity is not empty. The member reports that when it opens.
  const names = await new Promise<readonly string[] | DiskError>((done) => ports.disk.list(done))
  if (isError(names)) throw names
  return names.some((name) => name === 'openings' || name.startsWith('snapshot-')) ? 'data' : undefined
}

function answeringTransport(discovery: Discovery, { newcomer, listen, tls, waits }: LobbyOptions): Transport {
  const { log } = waits
  const host = new GuardedHost(({ message }) => log.error(`cannot answer the peers: ${message}`))
  host.bind(refusingHost(newcomer.node, discovery))

  const answerInquiry = answering(() => discovery.answer())
  return new Transport({ host, listen, tls, log, waits, answerInquiry, expectsToBeBusy: true, random: Math.random })
}

function discoveryHost({ tls, waits }: LobbyOptions): DiscoveryHost {
  const { log, signal, onWait } = waits
  const logReason = reasonLogger(log)

  return {
    now: () => performance.now(),
    dialInterval: defaultLimits.connectTimeout + defaultLimits.backoffMax,
    token: randomBytes(8).toString('hex'),
    ask: async (url, question) => askPeer(url, question, { tls, signal }),
    sleep: async (duration) => sleep(duration, undefined, { signal }),
    waiting: (reason) => {
      signal?.throwIfAborted()
      // The reason quotes the peers, and ends up in the errors of calls.
      onWait?.(printable(reason))
      logReason(reason)
    },
  }
}

async function askUntilDecided(discovery: Discovery, { signal, onWait }: StartWaits): Promise<Decision> {
  try {
    return await discovery.run()
  } catch (error) {
    // An interrupted `sleep` throws an error of its own, and not the signal's reason.
    signal?.throwIfAborted()
    throw error
  } finally {
    onWait?.(undefined)
  }
}

/** Stands in for the member. The peers may still be dialing its former self, and are told to try again later. */
function refusingHost(node: string, discovery: Discovery): Host {
  const nothing = (): undefined => undefined
  return {
    greeted: (hello, answer) => {
      discovery.greeted(hello)
      answer({ code: 'busy', message: `${node} has not joined a cluster yet` })
    },
    alarm: nothing,
    flush: nothing,
    arrived: nothing,
    refused: nothing,
    connected: nothing,
    introduce: nothing,
  }
}

function reasonLogger(log: Logger): (reason: string) => void {
  let lastReason: string | undefined
  let warned: { readonly reason: string | undefined; readonly at: number } = {
    reason: undefined,
    at: performance.now(),
  }

  return (reason) => {
    const message = `this member has no data, and waits to join: ${reason}`
    const now = performance.now()

    if (now - warned.at >= (reason === warned.reason ? reminderMs : quietMs)) {
      warned = { reason, at: now }
      log.warn(message)
    } else if (reason !== lastReason) {
      log.info(message)
    }
    lastReason = reason
  }
}
