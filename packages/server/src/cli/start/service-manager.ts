import { spawn } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Logger } from 'synod/internal/core'
import { startTimeout } from 'synod/internal/runtime'
import { messageOf } from '../../base/exit.ts'
import { sendDatagram } from './unix-datagram.ts'

type Environment = Readonly<Record<string, string | undefined>>

/** A helper that hangs is killed. Its message is retried, or is too late anyway. */
const notifyTimeoutMs = 10_000
/** The pause before a failed message is repeated doubles from the first value to the second. */
const firstRetryMs = 100
const longestRetryMs = 60_000
/** How long after the process has started it stops waiting for a leader. By default, systemd kills it after 90 s. */
const joinLimitMs = 60_000

/**
 * Reports the state of the service to systemd (`sd_notify`): ready, stopping, still alive. By default, systemd
 * accepts that only from the main process. If this Node.js cannot send it, the helper `systemd-notify` does. Without
 * systemd, nothing happens.
 */
export class ServiceManager {
  private readonly environment: Environment
  private readonly log: Pick<Logger, 'info' | 'warn'>
  /** systemd restarts the service if it gets no message for this long. Undefined without a watchdog. */
  private readonly watchdogMs: number | undefined
  /** Messages are sent in sequence, so that READY=1 cannot arrive after STOPPING=1. */
  private lastMessage: Promise<unknown> = Promise.resolve()
  private timer: NodeJS.Timeout | undefined
  /** How many messages in a row have failed. */
  private failures = 0
  private isStopping = false

  constructor(environment: Environment, log: Pick<Logger, 'info' | 'warn'>) {
    this.environment = environment
    this.log = log
    this.watchdogMs = watchdogMs(environment)
  }

  /** Reports readiness. From then on, the unit's watchdog, if it has one, is notified twice per interval. */
  ready(status: string): void {
    if (this.hasNotifySocket) void this.report(['READY=1', `STATUS=${status}`])
  }

  /**
   * Reports readiness once the member has joined, as etcd does. Scripts restart the next member as soon as `systemctl
   * restart` returns. The wait is limited, so that systemd does not keep restarting a member that has no quorum.
   */
  async readyAfter(
    joined: Promise<void>,
    status: string,
    limitMs: number = joinLimitMs - performance.now(),
  ): Promise<void> {
    if (!this.hasNotifySocket) return

    // The limit resolves with false, and the join with true.
    const limit = sleep(Math.max(0, limitMs), false, { ref: false })
    const hasJoined = await Promise.race([joined.then(() => true), limit])
    if (this.isStopping) return
    if (!hasJoined) this.log.warn('reporting readiness to systemd, although this member has no leader yet')
    this.ready(status)
  }

  stopping(): void {
    this.isStopping = true
    clearTimeout(this.timer)
    if (this.hasNotifySocket) void this.enqueue(['STOPPING=1'])
  }

  /** Whether systemd has started this process. It then has no terminal. */
  get isService(): boolean {
    return this.hasNotifySocket || this.environment['SYSTEMD_EXEC_PID'] === String(process.pid)
  }

  private get hasNotifySocket(): boolean {
    return (this.environment['NOTIFY_SOCKET'] ?? '') !== ''
  }

  /** Sends a message and schedules the next one. A failed message is repeated before the watchdog's time is up. */
  private async report(assignments: readonly string[]): Promise<void> {
    const startedAt = performance.now()
    const isSent = await this.enqueue(assignments)
    if (this.isStopping) return

    // Without a watchdog, the pause after a successful message is infinite, so no other follows.
    const interval = this.watchdogMs ?? Infinity
    const untilWatchdog = interval / 2 - (performance.now() - startedAt)
    const untilRetry = Math.min(firstRetryMs * 2 ** (this.failures - 1), longestRetryMs, interval / 8)
    const pause = isSent ? untilWatchdog : untilRetry
    const next = isSent ? ['WATCHDOG=1'] : assignments
    this.timer = startTimeout(() => void this.report(next), Math.max(0, pause)).unref()
  }

  /**
   * Sends a message after all earlier ones, and returns whether it was sent. Logs the first of consecutive failures.
   */
  private async enqueue(assignments: readonly string[]): Promise<boolean> {
    const sending = this.lastMessage.then(async () => this.send(assignments)).catch(messageOf)
    this.lastMessage = sending
    const failure = await sending

    this.failures = failure === undefined ? 0 : this.failures + 1
    if (this.failures === 1) {
      this.log.warn(
        'systemd-notify failed and will be retried: if it is not installed, use Type=exec without WatchdogSec',
        { why: failure },
      )
    }
    return failure === undefined
  }

  /** Sends a message directly if possible, and otherwise through the helper. Resolves with the reason if that fails. */
  private async send(assignments: readonly string[]): Promise<string | undefined> {
    try {
      sendDatagram(this.environment['NOTIFY_SOCKET'] ?? '', assignments.join('\n'))
      return undefined
    } catch (error) {
      if (this.failures === 0 && assignments.includes('READY=1')) {
        const advice = dropInAdvice(currentUnit(), 'NotifyAccess=all')
        this.log.info(
          `systemd-notify reports readiness, because ${messageOf(error)}. If the start times out, ${advice}`,
        )
      }
      return this.sendWithHelper(assignments)
    }
  }

  /** Resolves with the reason if the helper fails. `spawn` may also throw, as when memory is short. */
  private async sendWithHelper(assignments: readonly string[]): Promise<string | undefined> {
    // Leave time for a retry within the watchdog's interval, but give the helper at least a second.
    const timeout = Math.max(1000, Math.min(notifyTimeoutMs, (this.watchdogMs ?? Infinity) / 4))
    return new Promise((resolve) => {
      const helper = spawn('systemd-notify', assignments, {
        stdio: 'ignore',
        env: this.environment,
        signal: AbortSignal.timeout(Math.ceil(timeout)),
        killSignal: 'SIGKILL',
      })
      helper.unref()
      helper.on('error', (error) => resolve(error.message))
      helper.on('close', (code, signal) =>
        resolve(code === 0 ? undefined : `it exited with ${signal ?? `code ${code}`}`),
      )
    })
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

/** The value of `WatchdogSec`, if it is meant for this process. */
function watchdogMs({ WATCHDOG_USEC: microseconds, WATCHDOG_PID: pid }: Environment): number | undefined {
  const value = Number(microseconds)
  if (!(value > 0) || (pid !== undefined && pid !== String(process.pid))) return undefined
  return value / 1000
}
