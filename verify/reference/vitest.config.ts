import { defineConfig } from 'vitest/config'
import { filesEndingWith, nodeSettings } from '../../scripts/vitest/settings.ts'

declare module 'vitest' {
  interface ProvidedContext {
    readonly published: Readonly<Record<string, string>>
  }
}

/** The folder of each published data set that main.ts has found, by the name of the data set. */
const published = JSON.parse(process.env['SYNOD_PUBLISHED'] ?? '{}') as Readonly<Record<string, string>>

/** `NAME.reference.test.ts` compares Synod with the data set NAME: `npm run reference`. */
export default defineConfig({
  test: {
    ...nodeSettings,
    include: Object.keys(published).flatMap((name) => filesEndingWith(`${name}.reference.test.ts`)),
    provide: { published },
    reporters: ['default', './scripts/vitest/summary-reporter.ts'],
  },
})
