import { fileURLToPath } from 'node:url'
import { defineConfig, mergeConfig } from 'vite'
import common from './vite.common.config.ts'

/** The console that every member serves. It is built separately, because the playground is published without it. */
export default mergeConfig(
  common,
  defineConfig({
    build: {
      outDir: '../server/dist/console-page',
      rolldownOptions: { input: fileURLToPath(new URL('console.html', import.meta.url)) },
    },
  }),
)
