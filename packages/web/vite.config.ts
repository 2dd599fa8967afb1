import { defineConfig, mergeConfig } from 'vite'
import { lessonFiles } from './plugins/lesson-files.ts'
import { manualPages } from './plugins/manual-pages.ts'
import { ruleSwitches } from './plugins/rule-switches.ts'
import common from './vite.common.config.ts'

/** The playground, with its lessons, their source pages, and the manual's chapter for learners. */
export default mergeConfig(
  common,
  defineConfig({
    plugins: [ruleSwitches(), lessonFiles(), manualPages()],
    build: { outDir: '../server/dist/site' },
  }),
)
