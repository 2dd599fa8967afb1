import { spawnSync } from 'node:child_process'
import { join } from 'node:path'

/** The exit code of taskkill for a process that has already exited. */
const noSuchProcess = 128

/** Windows has none. There, the option `detached` of `spawn` would open a console window instead. */
export function hasProcessGroups(): boolean {
  return process.platform !== 'win32'
}

/** Kills a process and its descendants, if they still run. Where there are process groups, it must lead its own. */
export function killProcessTree(pid: number): void {
  if (!hasProcessGroups()) return killWithTaskkill(pid)

  try {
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
