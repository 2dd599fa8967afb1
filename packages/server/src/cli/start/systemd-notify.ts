import { spawn } from 'node:child_process'

/** The helper program is killed if it hangs for this long. Its message is then retried, or is too late anyway. */
const helperTimeoutMs = 10_000

/**
 * Sends a message such as `['READY=1']` to systemd, by running its helper program `systemd-notify`. `watchdogMs` is the
 * interval of the unit's watchdog, if it has one.
 *
 * Resolves with undefined on success, and otherwise with the reason for the failure. It rejects if `spawn` throws, as
 * it may when memory is short.
 */
export async function sendWithHelper(
  assignments: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
  watchdogMs: number | undefined,
): Promise<string | undefined> {
  // Leave time for a retry within the watchdog's interval, but give the helper at least a second.
  const quarterIntervalMs = (watchdogMs ?? Infinity) / 4
  const timeoutMs = Math.max(1000, Math.min(helperTimeoutMs, quarterIntervalMs))

  return new Promise((resolve) => {
    const helper = spawn('systemd-notify', assignments, {
      stdio: 'ignore',
      env: environment,
      signal: AbortSignal.timeout(Math.ceil(timeoutMs)),
      killSignal: 'SIGKILL',
    })
    helper.unref()
    helper.on('error', (error) => resolve(error.message))
    helper.on('close', (code, signal) => resolve(code === 0 ? undefined : `it exited with ${signal ?? `code ${code}`}`))
  })
}
