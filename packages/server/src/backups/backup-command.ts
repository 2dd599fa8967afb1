import { spawn } from 'node:child_process'
import { Socket } from 'node:net'
import { startTimeout } from 'synod/internal/runtime'
import { hasProcessGroups, killProcessTree } from '../base/process-tree.ts'

/** This many characters from the end of the command's error output are kept for the log. */
const outputMax = 1000
/** How long the error output may take to arrive after a failed command has exited. */
const outputMs = 200

/**
 * Runs `--backup-command` for a file, usually to upload it. Rejects unless the command exits with 0 in time. Processes
 * that it leaves behind may go on.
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
  // In its own process group, so that the shell's children can be killed with it.
  const detached = hasProcessGroups()
  const child = spawn(command, { shell: true, detached, env, stdio: ['ignore', 'ignore', 'pipe'] })

  return new Promise((resolve, reject) => {
    let output = ''
    // The first reason why the command failed.
    let problem: string | undefined

    const kill = (why: string): void => {
      problem ??= why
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
    const settle = (failure: string | undefined): void => {
      clearTimeout(timer)
      signal.removeEventListener('abort', abort)
      // A background process, such as a shared SSH connection, may keep the pipe open. That must not keep the member's
      // process alive.
      if (child.stderr instanceof Socket) child.stderr.unref()
      problem ??= failure
      if (problem === undefined) {
        resolve()
        return
      }

      // Report the failure when the error output has ended, or after `outputMs`.
      const fail = (): void => {
        clearTimeout(waiting)
        const details = output.trim() === '' ? '' : `: ${output.trim()}`
        reject(new Error(`--backup-command ${problem}${details}`))
      }
      const waiting = setTimeout(fail, outputMs)
      child.once('close', fail)
    }

    child.on('error', (error) => settle(`cannot be run: ${error.message}`))
    child.on('exit', (code, killedBy) => {
      if (code === null) settle(`was killed by ${killedBy}`)
      else settle(code === 0 ? undefined : `exited with code ${code}`)
    })
    // There is no pipe if the process could not be created.
    child.stderr?.setEncoding('utf8').on('data', (text: string) => (output = (output + text).slice(-outputMax)))
  })
}
