// `synod lock` and `synod elect`. Both wait in a queue of keys under a name, each key attached to its owner's lease.
// It is a process's "turn" when its key is the oldest: it then holds the lock, or is the leader.

import { holders, Leases, Rejected, renewalProgram, takeTurn } from '@synod/client/internal/cluster'
import type { Holder, Lease, Turn } from '@synod/client/internal/cluster'
import { noBytes } from 'synod/internal/wire'
import { CommandError, exitCodes, messageOf } from '../../base/exit.ts'
import { parseTime } from '../../config/options.ts'
import { isExecutable, threadProgram } from '../../base/package-files.ts'
import { runChild } from '../child.ts'
import { withClient } from '../client.ts'
import type { ClientOptions } from '../client.ts'
import { named, printBytes, printError, printJson, reader } from '../../terminal/output.ts'
import { onStopSignals, stopSignals } from '../../terminal/stop-signals.ts'

// The client renews leases in a thread, whose program it looks for on the disk. A single executable must supply it.
if (isExecutable()) renewalProgram.find = () => threadProgram(new URL('renewal-worker.cjs', import.meta.url)).href

export interface TurnCommandOptions extends ClientOptions {
  /** The lease's TTL in seconds. */
  readonly ttl: number
}

export interface ElectOptions extends TurnCommandOptions {
  readonly listen?: boolean
}

/** Waits for a lock, and holds it while the command runs, or until this process is stopped. */
export async function lock(name: string, command: readonly string[], options: TurnCommandOptions): Promise<number> {
  return holdTurn(name, noBytes, command, options)
}

/** Waits until this process is elected, and remains the leader until it is stopped. */
export async function elect(name: string, proposal: string | undefined, options: ElectOptions): Promise<number> {
  if (options.listen === true) return listen(name, options)
  return holdTurn(name, new TextEncoder().encode(proposal ?? ''), [], options)
}

const exitNow = (): never => process.exit(exitCodes.interrupted)

/**
 * Waits for the turn, and keeps it until `command` exits. Without a command, keeps it until a stop signal. `value` is
 * stored in the key: a candidate's proposal, or nothing for a lock.
 */
async function holdTurn(
  name: string,
  value: Uint8Array,
  command: readonly string[],
  options: TurnCommandOptions,
): Promise<number> {
  const stopping = new AbortController()
  const stop = (): void => stopping.abort()

  // If the reader of standard output exits, release the lock instead of exiting with it held.
  reader.needed = false
  process.stdout.once('error', stop)
  let removeSignalHandlers = onStopSignals(stop, exitNow)

  const timeout = parseTime(options.commandTimeout)
  return withClient(options, async (client) => {
    const leases = new Leases(client)
    const lease = await leases.grant(options.ttl, stopping.signal).catch((error: unknown) => {
      if (!stopping.signal.aborted) throw error
    })
    // A stop signal arrived before the lease was granted.
    if (lease === undefined) {
      leases.close()
      return exitCodes.interrupted
    }

    // The wait for the turn may take any time, so the command timeout now limits only a failover (`patience`).
    client.stopClock()
    try {
      const turn = await takeTurn(client, lease, { name, value, patience: timeout, stop: stopping.signal })
      // A stop signal arrived during the wait.
      if (turn === undefined) return exitCodes.interrupted

      if (command.length === 0) {
        print({ ...turn, value }, options)
        // `lease.signal` aborts if the lease may have expired, and the turn with it.
        await untilAnyAborts(stopping.signal, lease.signal)
        lease.signal.throwIfAborted()
        return exitCodes.ok
      }

      lease.signal.throwIfAborted()
      // While the command runs, signals are forwarded to it. Afterwards, one signal must not interrupt the release.
      removeSignalHandlers()
      const exitCode = await runUnderLock(command, turn, lease.signal)
      removeSignalHandlers = onStopSignals(() => undefined, exitNow)
      return exitCode
    } finally {
      await release(lease)
      leases.close()
      removeSignalHandlers()
    }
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

/** Runs the command with the variables that etcdctl sets, and terminates it if the lock may have been lost. */
async function runUnderLock(command: readonly string[], { key, revision }: Turn, lost: AbortSignal): Promise<number> {
  const variables = { ETCD_LOCK_KEY: new TextDecoder().decode(key), ETCD_LOCK_REV: String(revision) }
  const child = runChild(command, variables)
  const terminate = (): void => {
    printError(`synod: terminating the command: ${messageOf(lost.reason)}`)
    child.kill('SIGTERM')
  }

  // A terminal sends Ctrl-C to the command itself.
  const isTerminal = process.stdin.isTTY || process.stderr.isTTY
  const forward = (signal: NodeJS.Signals): void => {
    if (signal !== 'SIGINT' || !isTerminal) child.kill(signal)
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

function print({ key, value, revision }: Holder, { json }: ClientOptions): void {
  if (json === true) printJson({ ...named('key', key), ...named('value', value), revision })
  else printBytes(key, value)
}

/** Prints the current leader and each later one. */
async function listen(name: string, options: ElectOptions): Promise<never> {
  return withClient(options, async (client) => {
    client.stopClock()
    for await (const holder of holders(client, name, parseTime(options.commandTimeout))) print(holder, options)
    throw new CommandError('the watch has ended')
  })
}
