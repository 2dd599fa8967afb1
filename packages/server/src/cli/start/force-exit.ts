import { isExecutable } from '../../base/package-files.ts'

/** Requests that occupy a thread of libuv's pool: file operations and name lookups. */
const poolRequest = /^(?:FSReq|CloseReq|GetAddrInfoReq)/

/**
 * Ends the process at once. `process.exit` waits for the thread pool, where a disk or a name server may hang. So if the
 * pool is busy, `execve` replaces this process with one that only exits with `code`, which ends those threads. Where
 * that is not supported, SIGKILL has to do.
 */
export function exitNow(code: number): void {
  const isPoolBusy = process.getActiveResourcesInfo().some((resource) => poolRequest.test(resource))
  if (isPoolBusy) {
    if (process.execve === undefined || process.platform === 'win32') process.kill(process.pid, 'SIGKILL')
    else process.execve(process.execPath, [process.execPath, ...exitArguments(code)], withoutNodeSettings())
  }
  process.exit(code)
}

/** The arguments with which this process's executable only exits. */
function exitArguments(code: number): string[] {
  return isExecutable() ? ['--exit-with', String(code)] : ['-e', `process.exit(${code})`]
}

/** Ends the process with its `exitCode`, unless it has exited by itself within the given time. */
export function exitAfter(ms: number): void {
  setTimeout(() => exitNow(Number(process.exitCode ?? 0)), ms).unref()
}

/** The new process must not preload modules, or look for the channel to a parent. */
function withoutNodeSettings(): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('NODE_')))
}
