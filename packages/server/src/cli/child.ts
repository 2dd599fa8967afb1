import type { ChildProcess } from 'node:child_process'
import { constants } from 'node:os'
import spawn from 'cross-spawn'
import { CommandError, messageOf } from '../base/exit.ts'
import { killProcessTree } from '../base/process-tree.ts'
import { printError } from '../terminal/output.ts'

/** The exit codes that shells use for a command that is not executable, and for one that does not exist. */
const notExecutableExitCode = 126
const notFoundExitCode = 127

/** A child process that shares this terminal. */
export interface Child {
  /** Sends it a signal. Windows has no signals, so there it is killed with its descendants. */
  kill(signal: NodeJS.Signals): void
  /** Its exit code, as a shell would report it. Rejects if the command cannot be started. */
  readonly ended: Promise<number>
}

/**
 * Runs a user's command without a shell, for `synod lock` and `synod watch`. `variables` are added to its environment.
 * It uses cross-spawn because on Windows the program may be a `.cmd` file, whose arguments need escaping for cmd.exe.
 */
export function runChild(commandLine: readonly string[], variables: Readonly<Record<string, string>>): Child {
  const [file = '', ...args] = commandLine

  // Some failures to start are thrown here, and others arrive later as an `error` event.
  let child: ChildProcess
  try {
    child = spawn(file, args, { stdio: 'inherit', env: { ...process.env, ...variables } })
  } catch (error) {
    throw cannotRun(file, error)
  }

  const ended = new Promise<number>((resolve, reject) => {
    child.on('error', (error) => reject(cannotRun(file, error)))
    child.on('exit', (code, signal) => resolve(code ?? exitCodeForSignal(signal)))
  })
  return { kill: (signal) => kill(child, signal), ended }
}

/** Shells report death by a signal as 128 plus the signal's number. */
function exitCodeForSignal(signal: NodeJS.Signals | null): number {
  return 128 + (signal === null ? 0 : constants.signals[signal])
}

function kill(child: ChildProcess, signal: NodeJS.Signals): void {
  if (process.platform !== 'win32' || child.pid === undefined) {
    child.kill(signal)
    return
  }

  // On Windows, the child may be the cmd.exe that runs a `.cmd` file. Killing only that would leave the program
  // running.
  try {
    killProcessTree(child.pid)
  } catch (error) {
    printError(`synod: the programs that the command has started may still be running: ${messageOf(error)}`)
    child.kill()
  }
}

function cannotRun(file: string, error: unknown): CommandError {
  const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT'
  if (isMissing) return new CommandError(`${file} cannot be run: command not found`, notFoundExitCode)
  return new CommandError(`${file} cannot be run: ${messageOf(error)}`, notExecutableExitCode)
}
