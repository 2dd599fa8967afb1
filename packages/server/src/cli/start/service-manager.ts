import { existsSync, readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Logger } from 'synod/internal/core'
import { startTimeout } from 'synod/internal/runtime'
import { messageOf } from '../../base/exit.ts'
import { sendWithHelper } from './systemd-notify.ts'
import { sendDatagram } from './unix-datagram.ts'

type Environment = Readonly<Record<string, string | undefined>>

/** The pause before a failed message is repeated for the first time. It doubles with each further failure. */
const firstRetryMs = 100
const longestRetryMs = 60_000
/**
 * How long `readyAfter` waits, counted from the start of the process. By default, systemd kills a service that is not
 * ready after 90 s.
 */
const joinLimitMs = 60_000

/**
 * Tells systemd that the service is ready, still alive, or stopping. Without systemd, it does nothing.
 *
 * In systemd's protocol (`sd_notify`), a message is a list of assignments, such as `READY=1`, in a datagram to the Unix
 * socket that `NOTIFY_SOCKET` names. Not every Node.js can send such a datagram. The helper program `systemd-notify`
 * then sends it. That is only a fallback, because by default systemd accepts messages only from the main process.
 *
 * With `WatchdogSec=10`, for example, the messages are READY=1, then WATCHDOG=1 every 5 s, and at last STOPPING=1. One
 * timer at a time drives them: when a message is done, it schedules the next one, or its own retry.
 */
export class ServiceManager {
  private readonly environment: Environment
  private readonly log: Pick<Logger, 'info' | 'warn'>
  /** systemd restarts the service if it gets no message for this long. Undefined if the unit has no watchdog. */
  private readonly watchdogMs: number | undefined
  /** Settles when the latest message is done. The next waits for it, so READY=1 cannot arrive after STOPPING=1. */
  private lastMessage: Promise<unknown> = Promise.resolve()
  private nextMessageTimer: NodeJS.Timeout | undefined
  /** How many attempts to send a message have failed since the last one that succeeded. */
  private failuresInARow = 0
  private isStopping = false

  constructor(environment: Environment, log: Pick<Logger, 'info' | 'warn'>) {
    this.environment = environment
    this.log = log
    this.watchdogMs = readWatchdogMs(environment)
  }

  /** Reports readiness. From then on, the unit's watchdog, if it has one, is notified twice per interval. */
  ready(status: string): void {
    if (this.hasNotifySocket) void this.sendAndScheduleNext(['READY=1', `STATUS=${status}`])
  }

  /**
   * Reports readiness only once the member has joined its cluster, as etcd does. That matters in a rolling restart,
   * where a script restarts the next member as soon as `systemctl restart` returns.
   *
   * After `limitMs`, it reports readiness anyway. Otherwise systemd would keep restarting a member that has no quorum.
   * The default is what is left of `joinLimitMs`, since `performance.now()` counts from the start of the process.
   */
  async readyAfter(
    joined: Promise<void>,
    status: string,
    limitMs: number = joinLimitMs - performance.now(),
  ): Promise<void> {
    if (!this.hasNotifySocket) return

    const falseAtLimit = sleep(Math.max(0, limitMs), false, { ref: false })
    const hasJoined = await Promise.race([joined.then(() => true), falseAtLimit])
    if (this.isStopping) return

    if (!hasJoined) this.log.warn('reporting readiness to systemd, although this member has no leader yet')
    this.ready(status)
  }

  /** Reports that the service is stopping. No other message follows. */
  stopping(): void {
    this.isStopping = true
    clearTimeout(this.nextMessageTimer)
    if (this.hasNotifySocket) void this.sendInOrder(['STOPPING=1'])
  }

  /** Whether systemd has started this process. It then has no terminal. */
  get isService(): boolean {
    return this.hasNotifySocket || this.environment['SYSTEMD_EXEC_PID'] === String(process.pid)
  }

  private get hasNotifySocket(): boolean {
    return (this.environment['NOTIFY_SOCKET'] ?? '') !== ''
  }

  /** Sends a message. If that succeeds, the next message is a sign of life. If it fails, the message is repeated. */
  private async sendAndScheduleNext(assignments: readonly string[]): Promise<void> {
    const startedAt = performance.now()
    const isSent = await this.sendInOrder(assignments)
    if (this.isStopping) return

    // Without a watchdog, the interval is infinite, so the time for a sign of life never comes.
    const intervalMs = this.watchdogMs ?? Infinity
    if (isSent) {
      const elapsedMs = performance.now() - startedAt
      this.schedule(['WATCHDOG=1'], intervalMs / 2 - elapsedMs)
    } else {
      // Back off, but leave time for several attempts before the watchdog's interval is over.
      const backoffMs = firstRetryMs * 2 ** (this.failuresInARow - 1)
      this.schedule(assignments, Math.min(backoffMs, longestRetryMs, intervalMs / 8))
    }
  }

  private schedule(assignments: readonly string[], delayMs: number): void {
    this.nextMessageTimer = startTimeout(() => void this.sendAndScheduleNext(assignments), Math.max(0, delayMs)).unref()
  }

  /** Sends a message after all earlier ones, and returns whether it was sent. */
  private async sendInOrder(assignments: readonly string[]): Promise<boolean> {
    // An exception becomes the text of a failure, so that it does not break the chain of messages.
    const attempt = this.lastMessage.then(async () => this.sendNow(assignments)).catch(messageOf)
    this.lastMessage = attempt
    const failure = await attempt

    this.failuresInARow = failure === undefined ? 0 : this.failuresInARow + 1
    // Only the first failure of a series is logged, so that retries do not flood the log.
    if (this.failuresInARow === 1) {
      this.log.warn(
        'systemd-notify failed and will be retried: if it is not installed, use Type=exec without WatchdogSec',
        { why: failure },
      )
    }
    return failure === undefined
  }

  /** Sends a datagram, or else uses the helper. Resolves with undefined on success, and otherwise with the reason. */
  private async sendNow(assignments: readonly string[]): Promise<string | undefined> {
    try {
      sendDatagram(this.environment['NOTIFY_SOCKET'] ?? '', assignments.join('\n'))
      return undefined
    } catch (error) {
      // systemd may ignore the helper, and the start would then time out. Tell the operator once how to allow it.
      const isFirstAttemptAtReady = this.failuresInARow === 0 && assignments.includes('READY=1')
      if (isFirstAttemptAtReady) {
        const advice = dropInAdvice(currentUnit(), 'NotifyAccess=all')
        this.log.info(
          `systemd-notify reports readiness, because ${messageOf(error)}. If the start times out, ${advice}`,
        )
      }
      return sendWithHelper(assignments, this.environment, this.watchdogMs)
    }
  }
}

/** Says how to add a setting to a unit without editing the unit's own file. */
export function dropInAdvice(unit: string, setting: string): string {
  const file = `/etc/systemd/system/${unit}.d/synod.conf`
  return `add the two lines [Service] and ${setting} to ${file}, and run systemctl daemon-reload`
}

/** The name of the unit that runs this process, from its control group, or else a placeholder. */
function currentUnit(): string {
  const groups = existsSync('/proc/self/cgroup') ? readFileSync('/proc/self/cgroup', 'utf8') : ''
  return /[^/\n]+\.service$/m.exec(groups)?.[0] ?? 'NAME.service'
}

/** The unit's `WatchdogSec`, which systemd passes in the environment. Undefined if this process has no watchdog. */
function readWatchdogMs({ WATCHDOG_USEC, WATCHDOG_PID }: Environment): number | undefined {
  const microseconds = Number(WATCHDOG_USEC)
  // The variables may have been inherited from a parent process, for which they were meant.
  const isForThisProcess = WATCHDOG_PID === undefined || WATCHDOG_PID === String(process.pid)
  return microseconds > 0 && isForThisProcess ? microseconds / 1000 : undefined
}
