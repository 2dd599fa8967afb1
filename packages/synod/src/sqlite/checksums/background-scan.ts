/** The first scan reads this many bytes before the database serves anything, and the rest in the background. */
const scannedAtStart = 256 * 2 ** 20
/** How many bytes one step of a background scan reads. */
const scannedPerStep = 2 ** 20
/**
 * The pause between two scans, in ticks. There are 20 ticks a second, so the pause is five seconds, plus nine times as
 * long as the last scan took. A scan takes one step per tick, so scanning uses at most a tenth of all ticks.
 */
const pauseTicks = { base: 100, perStep: 9 }

/** A database file that can be checked in steps. It keeps the position of the current scan itself. */
interface ScannedFile {
  readonly hasChecksum: boolean
  /** Reads this many more bytes, and returns true if that has completed a scan. */
  verify(bytes: number): boolean
}

/**
 * Paces the scans of a database file. A _scan_ reads the whole file, checks it against its checksum, and throws if it
 * is damaged. Scans run one after another, in small steps and with a pause in between.
 */
export class BackgroundScan {
  /** How many steps the current scan has taken. */
  private steps = 0
  /** How many more ticks pass before the next scan begins. */
  private pauseLeft = 0

  /** Begins the first scan. A file without a checksum is read completely, which computes one. */
  start(file: ScannedFile): void {
    const isComplete = file.verify(file.hasChecksum ? scannedAtStart : Infinity)
    if (isComplete) this.pauseLeft = pauseTicks.base
  }

  /** Runs one step, except during a pause. */
  tick(file: Pick<ScannedFile, 'verify'>): void {
    if (this.pauseLeft-- > 0) return

    this.steps++
    const isComplete = file.verify(scannedPerStep)
    if (!isComplete) return

    this.pauseLeft = pauseTicks.base + pauseTicks.perStep * this.steps
    this.steps = 0
  }
}
