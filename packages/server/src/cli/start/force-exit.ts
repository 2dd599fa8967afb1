import { isExecutable } from '../../base/package-files.ts'

/** The names of the requests that occupy a thread of libuv's pool: file operations and name lookups. */
const poolRequestPattern = /^(?:FSReq|CloseReq|GetAddrInfoReq)/

/** Ends the process with its `exitCode`, unless it has exited by itself within the given time. */
export function exitAfter(ms: number): void {
  setTimeout(() => exitNow(Number(process.exitCode ?? 0)), ms).unref()
}

/**
 * Ends the process at once. `process.exit` alone may not do that: it waits for the threads of libuv's pool, and one of
 * them may be stuck on a disk or a name server that hangs.
 */
export function exitNow(code: number): void {
  const isPoolBusy = process.getActiveResourcesInfo().some((resource) => poolRequestPattern.test(resource))
  if (isPoolBusy) exitWithoutWaitingForThreads(code)
  process.exit(code)
}

/**
 * Makes sure that the process ends when it exits. Node.js would first wait for its worker threads, and nothing can
 * interrupt one that runs a statement of SQLite. Call this before the first of them starts.
 */
export function neverWaitForWorkers(): void {
  let running = 0
  process.on('worker', (worker) => {
    running++
    worker.once('exit', () => running--)
  })

  process.once('exit', (code) => {
    if (running > 0 && process.platform === 'linux') exitWithoutWaitingForThreads(code)
  })
}

/**
 * `execve` replaces this process with a new program, which ends all of its threads. The new program does nothing but
 * exit with `code`. Where `execve` is not supported, SIGKILL has to do, and the exit code is lost.
 */
function exitWithoutWaitingForThreads(code: number): void {
  if (process.execve === undefined || process.platform === 'win32') process.kill(process.pid, 'SIGKILL')
  else process.execve(process.execPath, [process.execPath, ...exitArguments(code)], withoutNodeSettings())
}

/** The arguments that make this process's executable exit at once. It is either Synod's single executable, or node. */
function exitArguments(code: number): string[] {
  return isExecutable() ? ['--exit-with', String(code)] : ['-e', `process.exit(${code})`]
}

/** The environment without NODE_* variables, which could make the new program preload modules or look for a parent. */
function withoutNodeSettings(): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('NODE_')))
}
