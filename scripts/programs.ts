import { existsSync } from 'node:fs'
import { delimiter, join } from 'node:path'

/**
 * Whether to run a test that needs this program: `test.runIf(canUse('zsh'))`. CI installs such programs, so there the
 * test always runs, and fails if its program is missing.
 */
export function canUse(program: string): boolean {
  return process.env['CI'] !== undefined || findProgram(program) !== undefined
}

/** The options with which Playwright starts the machine's Chromium. Throws if there is none. */
export function chromiumOptions(): { executablePath: string; args: string[] } {
  const executablePath = findProgram('chromium-headless-shell') ?? findProgram('chromium')
  if (executablePath === undefined)
    throw new Error('The browser tests need Chromium. Put chromium-headless-shell or chromium on the PATH.')

  // Without a graphics card, Chromium would emulate one, which costs more than drawing directly.
  return { executablePath, args: ['--disable-gpu', '--disable-software-rasterizer'] }
}

/** Returns the path of a program on the PATH. */
export function findProgram(name: string): string | undefined {
  const folders = (process.env['PATH'] ?? '').split(delimiter)
  return folders.map((folder) => join(folder, name)).find((file) => existsSync(file))
}
