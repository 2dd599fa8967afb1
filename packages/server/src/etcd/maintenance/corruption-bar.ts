import { existsSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { syncDirectory, withResolvers } from 'synod/internal/runtime'
import { markerFile } from './failed-check.ts'

/**
 * Bars a member that has failed a corruption check from serving clients, until it has passed a new one.
 *
 * 1. The member fails a check, writes a marker file (`mark`), and halts.
 * 2. After a restart, it finds the marker (`isMarked`), and waits (`waitUntilLifted`).
 * 3. It requests a check (`ownRequestApplied`), and passes that or a later one (`checkPassed`). This ends the wait.
 * 4. It deletes the marker (`unmark`), and serves clients again.
 */
export class CorruptionBar {
  private readonly directory: string
  /** Ends the wait. Set only while the member is barred. */
  private lift: (() => void) | undefined
  private hasOwnRequestApplied = false

  /** `directory` is the member's data directory. */
  constructor(directory: string) {
    this.directory = directory
  }

  /** Writes the marker file, with the check's finding in it. */
  mark(finding: string): void {
    writeFileSync(this.markerPath, `${finding}\n`, { mode: 0o600 })
    syncDirectory(this.directory)
  }

  isMarked(): boolean {
    return existsSync(this.markerPath)
  }

  waitUntilLifted(): Promise<void> {
    const { promise, resolve } = withResolvers<void>()
    this.lift = resolve
    return promise
  }

  get isWaiting(): boolean {
    return this.lift !== undefined
  }

  /** Called when a `hashRequest` that this process proposed has been applied. */
  ownRequestApplied(): void {
    this.hasOwnRequestApplied = true
  }

  checkPassed(): void {
    // After a restart, the member replays old checks from its log. Passing one of those says nothing about its current
    // data. A check is known to be new only once a request from this process has been applied.
    if (!this.hasOwnRequestApplied) return
    this.lift?.()
    this.lift = undefined
  }

  unmark(): void {
    rmSync(this.markerPath, { force: true })
  }

  private get markerPath(): string {
    return join(this.directory, markerFile)
  }
}
