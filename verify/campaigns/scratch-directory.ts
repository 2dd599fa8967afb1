import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

/** A temporary directory for the threads of a campaign. A thread that is stopped cannot remove its own files. */
export class ScratchDirectory {
  readonly path: string = mkdtempSync(join(tmpdir(), 'synod-simulate-'))

  constructor() {
    // A second Ctrl-C exits at once.
    process.on('exit', this.remove)
  }

  readonly remove = (): void => {
    process.off('exit', this.remove)

    // At such an exit, a thread may still be creating files.
    rmSync(this.path, { recursive: true, force: true, maxRetries: 5 })
  }
}
