import { spawnSync } from 'node:child_process'
import { join } from 'node:path'

/** The exit code of taskkill for a process that has already exited. */
const noSuchProcess = 128

/** Whether this system has process groups. On Windows, `spawn`'s option `detached` opens a console window instead. */
export function hasProcessGroups(): boolean {
  return process.platform !== 'win32'
}

/** Kills a process and its descendants, if they still run. Except on Windows, it must have been spawned `detached`. */
export function killProcessTree(pid: number): void {
  if (!hasProcessGroups()) return killWithTaskkill(pid)

  try {
    // A negative PID addresses the whole process group.
    process.kill(-pid, 'SIGKILL')
  } catch (error) {
    // ESRCH: the whole group has already exited.
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error
  }
}

function killWithTaskkill(pid: number): void {
  // Without the full path, Windows would look in the working directory first.
  const taskkill = join(process.env['SystemRoot'] ?? 'C:\\Windows', 'System32', 'taskkill.exe')
  const { error, status, stderr } = spawnSync(taskkill, ['/f', '/t', '/pid', String(pid)], { windowsHide: true })

  if (error !== undefined) throw error
  if (status !== 0 && status !== noSuchProcess)
    throw new Error(`taskkill cannot end process ${pid}: ${stderr.toString().trim()}`)
}
