// `synod lock` and `synod elect`. Both wait in a queue of keys under a name, each key attached to its owner's lease.
// It is a process's "turn" when its key is the oldest: it then holds the lock, or is the leader.

import { holders, Leases, Rejected, renewalProgram, takeTurn } from '@synod/client/internal/cluster'
import type { Holder, Lease, Turn } from '@synod/client/internal/cluster'
import { noBytes } from 'synod/internal/wire'
import { CommandError, exitCodes, messageOf } from '../../base/exit.ts'
import { parseTime } from '../../config/options.ts'
import { isExecutable } from '../../base/package-files.ts'
import { threadProgram } from '../../base/thread-programs.ts'
import { runChild } from '../child.ts'
import { withClient } from '../client.ts'
import type { ClientOptions } from '../client.ts'
import { named, printBytes, printError, printJson, reader } from '../../terminal/output.ts'
import { onStopSignals, stopSignals } from '../../terminal/stop-signals.ts'

// The client renews leases in a worker thread, and normally finds that thread's program as a file on the disk. Synod's
// single executable has no such file, so it tells the client how to get the copy that is embedded in it.
if (isExecutable()) renewalProgram.find = () => threadProgram(new URL('renewal-worker.cjs', import.meta.url)).href

export interface TurnCommandOptions extends ClientOptions {
  /** The lease's TTL in seconds. */
  readonly ttl: number
}

export interface ElectOptions extends TurnCommandOptions {
  /** Only observe the election, without being a candidate. */
  readonly listen?: boolean
}

/** Waits for a lock, and holds it while the command runs, or until this process is stopped. */
export async function lock(name: string, command: readonly string[], options: TurnCommandOptions): Promise<number> {
  return holdTurn(name, noBytes, command, options)
}

/** Waits until this process is elected, and remains the leader until it is stopped. */
export async function elect(name: string, proposal: string | undefined, options: ElectOptions): Promise<number> {
  if (options.listen === true) return printLeaders(name, options)

  const noCommand: string[] = []
  return holdTurn(name, new TextEncoder().encode(proposal ?? ''), noCommand, options)
}

const exitNow = (): never => process.exit(exitCodes.interrupted)

/**
 * Waits for the turn, and keeps it until `command` exits. Without a command, keeps it until a stop signal. `value` is
 * stored in the key: a candidate's proposal, or nothing for a lock.
 *
 * What a stop signal, such as Ctrl-C, does depends on the phase:
 *
 * - While waiting, or holding the turn without a command: it releases the lease, and ends this process.
 * - While the command runs: it is forwarded to the command.
 * - After the command has exited: it is ignored, so that it cannot interrupt the release of the lease.
 *
 * In the first and the last phase, a second signal exits at once.
 */
async function holdTurn(
  name: string,
  value: Uint8Array,
  command: readonly string[],
  options: TurnCommandOptions,
): Promise<number> {
  const stopping = new AbortController()
  const stop = (): void => stopping.abort()

  // Normally, the program exits as soon as its standard output is closed, as in `synod lock a | head -1`. That would
  // leave the lock held. So turn that off, and treat a closed output like a stop signal.
  reader.needed = false
  process.stdout.once('error', stop)
  let removeSignalHandlers = onStopSignals(stop, exitNow)

  const timeoutMs = parseTime(options.commandTimeout)
  return withClient(options, async (client) => {
    const leases = new Leases(client)
    const lease = await grantUnlessStopped(leases, options.ttl, stopping.signal)
    if (lease === undefined) {
      leases.close()
      return exitCodes.interrupted
    }

    // The wait for the turn may take any time, so the command as a whole no longer has a deadline. The timeout now only
    // limits how long it may take to find another member if the current one fails.
    client.stopClock()
    try {
      const turn = await takeTurn(client, lease, { name, value, patience: timeoutMs, stop: stopping.signal })
      const wasStoppedWhileWaiting = turn === undefined
      if (wasStoppedWhileWaiting) return exitCodes.interrupted

      // The lease's signal aborts if the lease may have expired. Another process may then have the turn.
      const turnLost = lease.signal
      if (command.length === 0) {
        printHolder({ ...turn, value }, options)
        await untilAnyAborts(stopping.signal, turnLost)
        turnLost.throwIfAborted()
        return exitCodes.ok
      }

      turnLost.throwIfAborted()
      // `runUnderLock` installs its own handlers, which forward signals to the command.
      removeSignalHandlers()
      const exitCode = await runUnderLock(command, turn, turnLost)

      const ignoreSignal = (): void => undefined
      removeSignalHandlers = onStopSignals(ignoreSignal, exitNow)
      return exitCode
    } finally {
      await release(lease)
      leases.close()
      removeSignalHandlers()
    }
  })
}

/** Returns undefined if a stop signal arrives before the lease is granted. */
async function grantUnlessStopped(leases: Leases, ttl: number, stop: AbortSignal): Promise<Lease | undefined> {
  return leases.grant(ttl, stop).catch((error: unknown) => {
    if (stop.aborted) return undefined
    throw error
  })
}

/** Revokes the lease, unless it is already lost. If that fails, the lock is freed when the lease expires. */
async function release(lease: Lease): Promise<void> {
  if (lease.signal.aborted) return
  try {
    await lease.release()
  } catch (error) {
    if (!(error instanceof Rejected)) throw error
    printError(
      `synod: the lock or leadership could not be released, and is held until its lease expires: ${error.message}`,
    )
  }
}

/** Runs the command with the variables that etcdctl sets, and terminates it if `lost` aborts. Returns its exit code. */
async function runUnderLock(command: readonly string[], { key, revision }: Turn, lost: AbortSignal): Promise<number> {
  const variables = { ETCD_LOCK_KEY: new TextDecoder().decode(key), ETCD_LOCK_REV: String(revision) }
  const child = runChild(command, variables)
  const terminate = (): void => {
    printError(`synod: terminating the command: ${messageOf(lost.reason)}`)
    child.kill('SIGTERM')
  }

  const isTerminal = process.stdin.isTTY || process.stderr.isTTY
  const forward = (signal: NodeJS.Signals): void => {
    // A terminal sends Ctrl-C (SIGINT) to the command as well. If it were forwarded too, the command would get it
    // twice.
    const hasChildReceivedIt = signal === 'SIGINT' && isTerminal
    if (!hasChildReceivedIt) child.kill(signal)
  }
  for (const signal of stopSignals) process.on(signal, forward)
  lost.addEventListener('abort', terminate)

  try {
    return await child.ended
  } finally {
    lost.removeEventListener('abort', terminate)
    for (const signal of stopSignals) process.off(signal, forward)
  }
}

async function untilAnyAborts(...signals: readonly AbortSignal[]): Promise<void> {
  const any = AbortSignal.any([...signals])
  if (any.aborted) return
  await new Promise((resolve) => any.addEventListener('abort', resolve))
}

function printHolder({ key, value, revision }: Holder, { json }: ClientOptions): void {
  if (json === true) printJson({ ...named('key', key), ...named('value', value), revision })
  else printBytes(key, value)
}

/** `synod elect --listen`: prints the current leader and each later one. */
async function printLeaders(name: string, options: ElectOptions): Promise<never> {
  return withClient(options, async (client) => {
    // This goes on until the process is stopped, so the command as a whole has no deadline.
    client.stopClock()
    for await (const holder of holders(client, name, parseTime(options.commandTimeout))) printHolder(holder, options)
    throw new CommandError('the watch has ended')
  })
}
