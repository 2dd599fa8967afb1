/** How often the line is updated on a terminal. */
const terminalIntervalMs = 250
/** How often a line is added when standard error is redirected. */
const redirectedIntervalMs = 10_000
/** For a terminal that does not report its width. */
const usualColumns = 80
/** Moves to the start of the line, and erases it. */
const clearLine = '\r\u001B[K'

/**
 * Reports progress on standard error. A terminal shows one line that is overwritten; a file gets a line at intervals.
 */
export class ProgressLine {
  private readonly timer: NodeJS.Timeout
  private readonly isTerminal: boolean
  private text: () => string

  /** Starts reporting. `text` is called at each update. */
  constructor(text: () => string) {
    this.text = text
    this.isTerminal = process.stderr.isTTY
    this.timer = setInterval(() => this.show(), this.isTerminal ? terminalIntervalMs : redirectedIntervalMs)
  }

  /** Replaces the function that produces the progress text. */
  setText(text: () => string): void {
    this.text = text
  }

  /** Updates a terminal's line now, instead of at the next interval. */
  refresh(): void {
    if (this.isTerminal) this.show()
  }

  /** Prints a text once, on a line of its own. */
  say(text: string): void {
    process.stderr.write(`${this.isTerminal ? clearLine : ''}${text}\n`)
  }

  /** Removes the line from the terminal. */
  end(): void {
    clearInterval(this.timer)
    if (this.isTerminal) process.stderr.write(clearLine)
  }

  private show(): void {
    if (!this.isTerminal) {
      process.stderr.write(`${this.text()}\n`)
      return
    }

    // A line that wraps could not be overwritten.
    const width = (process.stderr.columns || usualColumns) - 1
    process.stderr.write(`${clearLine}${this.text().slice(0, width)}`)
  }
}
