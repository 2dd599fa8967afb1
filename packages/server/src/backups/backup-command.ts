import { spawn, type ChildProcess } from 'node:child_process'
import { Socket } from 'node:net'
import { startTimeout } from 'synod/internal/runtime'
import { finishesWithin } from '../base/output/finishes-within.ts'
import { hasProcessGroups, killProcessTree } from '../base/process-tree.ts'

/** This many characters from the end of the command's error output are kept for the log. */
const errorOutputMax = 1000
/** How long the error output may take to arrive after a failed command has exited. */
const errorOutputWaitMs = 200

/**
 * Runs the shell command from `--backup-command` for a backup file, usually to upload it. Rejects unless the command
 * exits with 0 in time. On a timeout or abort, the command is killed with its children. If it ends by itself, any
 * background processes that it has started keep running.
 */
export async function runBackupCommand(
  command: string,
  file: string,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<void> {
  signal.throwIfAborted()

  // The variable has no SYNOD_ prefix, because the `synod` command refuses unknown variables with that prefix.
  const env = { ...process.env, BACKUP_FILE: file }
  // `detached` gives the shell its own process group, where the system has those, so its children can be killed with
  // it.
  const detached = hasProcessGroups()
  const child = spawn(command, { shell: true, detached, env, stdio: ['ignore', 'ignore', 'pipe'] })

  let errorOutput = ''
  // There is no pipe if the process could not be created.
  child.stderr?.setEncoding('utf8').on('data', (text: string) => {
    errorOutput = (errorOutput + text).slice(-errorOutputMax)
  })
  const pipeClosed = new Promise((resolve) => void child.once('close', resolve))

  const failure = await waitForExit(child, timeoutMs, signal)
  if (failure === undefined) return

  // The end of the error output may still be in the pipe. Wait for the pipe to close, but only briefly, because a
  // background process may hold it open.
  await finishesWithin(errorOutputWaitMs, pipeClosed)
  const details = errorOutput.trim() === '' ? '' : `: ${errorOutput.trim()}`
  throw new Error(`--backup-command ${failure}${details}`)
}

/**
 * Waits for the command to exit, and kills it on a timeout or abort. Returns why it failed, or undefined if it
 * succeeded. Rejects only if it cannot be killed.
 */
async function waitForExit(child: ChildProcess, timeoutMs: number, signal: AbortSignal): Promise<string | undefined> {
  return new Promise((resolve, reject) => {
    // Why `kill` was called. The error then says "was interrupted", for example, instead of "was killed by SIGKILL".
    let killReason: string | undefined

    const kill = (reason: string): void => {
      killReason ??= reason
      try {
        if (child.pid !== undefined) killProcessTree(child.pid)
      } catch (error) {
        reject(error)
      }
    }
    const abort = (): void => kill('was interrupted')
    const timer = startTimeout(() => kill(`did not finish within ${timeoutMs / 1000} s`), timeoutMs)
    signal.addEventListener('abort', abort)

    /** Called when the command has ended. `failure` is undefined if it has succeeded. */
    const onEnd = (failure: string | undefined): void => {
      clearTimeout(timer)
      signal.removeEventListener('abort', abort)
      // A background process, such as a shared SSH connection, may keep the pipe open. That must not keep the member's
      // process alive.
      if (child.stderr instanceof Socket) child.stderr.unref()
      resolve(killReason ?? failure)
    }

    child.on('error', (error) => onEnd(`cannot be run: ${error.message}`))
    child.on('exit', (code, killedBy) => {
      if (code === null) onEnd(`was killed by ${killedBy}`)
      else onEnd(code === 0 ? undefined : `exited with code ${code}`)
    })
  })
}
