import { DefaultReporter, type TestModule, type TestSpecification } from 'vitest/node'

/** A run of more files than this does not list those that pass. */
const maxListedFiles = 10

/** Vitest's default reporter, with its progress display, but the output of a passing run fits on a screen. */
export default class QuietReporter extends DefaultReporter {
  private listsEveryFile = false

  override onTestRunStart(specifications: readonly TestSpecification[]): void {
    this.listsEveryFile = specifications.length <= maxListedFiles
    super.onTestRunStart(specifications)
  }

  protected override printTestModule(module: TestModule): void {
    if (this.listsEveryFile || module.state() === 'failed') super.printTestModule(module)
  }
}
