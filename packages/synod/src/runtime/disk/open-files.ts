import type { OpenFile } from './open-file.ts'

/** How many files are kept open. A snapshot may have hundreds of files, and client connections need descriptors too. */
const openFilesMax = 32

/** The files that a `NodeDisk` keeps open, by name. */
export class OpenFiles {
  /** In the order in which they were added. */
  private readonly files = new Map<string, OpenFile>()

  get(name: string): OpenFile | undefined {
    return this.files.get(name)
  }

  /** Keeps a file open under this name. If another file had the name, that one is closed. */
  add(name: string, file: OpenFile): void {
    this.close(name)
    this.files.set(name, file)
  }

  /** Records a rename: the file that was replaced is closed, and the renamed file gets its new name and path. */
  renamed(from: string, to: string, newPath: string): void {
    this.close(to)
    const file = this.files.get(from)
    if (file === undefined) return

    this.files.delete(from)
    file.path = newPath
    this.files.set(to, file)
  }

  /** Does nothing if the file is not open. */
  close(name: string): void {
    this.files.get(name)?.close()
    this.files.delete(name)
  }

  /** Closes the oldest files that have no unsynced writes or pending operations, until another one may be opened. */
  closeExcess(): void {
    for (const [name, file] of this.files) {
      if (this.files.size >= openFilesMax && file.isSafeToClose) this.close(name)
    }
  }

  closeAll(): void {
    for (const name of this.files.keys()) this.close(name)
  }
}
