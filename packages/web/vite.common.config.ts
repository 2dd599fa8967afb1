import { defineConfig } from 'vite'
import { pathCheck } from './plugins/path-check.ts'

/** The built page carries its own policy, because any host may serve it. `synod play` also sends it as a header. */
const policy = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "connect-src 'self'",
  "img-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
].join('; ')

/** Preloads only what the page and the Raft lessons need. */
const modulePreload = {
  polyfill: false,
  resolveDependencies: (file: string, needed: string[], { hostType }: { readonly hostType: 'html' | 'js' }): string[] =>
    hostType === 'html' || /\/raft-[^/]*$/.test(file) ? needed : [],
}

/** Matches the modules whose paths end with one of these, without the extension. */
function anyOf(...paths: readonly string[]): RegExp {
  return new RegExp(`/(${paths.join('|')})\\.[jt]sx?$`)
}

/**
 * Many small files compress badly, so modules that are loaded together are grouped. A group also takes the imports of
 * its modules, unless an earlier group has them.
 */
const groups = [
  {
    // What the front page and most lessons need. If a later group took one of these, the front page would load it.
    name: 'shared',
    test: anyOf(
      'core/(contract|quorum|membership-steps|sha256)',
      'plan/(artefact|draws|plan-text)',
      'recording/(recording|rule-switch|quorum-status|disagreement|explored-lens)',
      'json-text|status-text|hues|preload-helper',
      'view/(app|ring|quorums)',
    ),
  },
  {
    // The replicated store, which the log engines run, and the picture of their logs.
    name: 'store',
    test: anyOf(
      'store/(store-run|member-settings|crash-tolerant-store)',
      'checks/(repair-invariants|forgotten-votes)',
      'lenses/parts/(damage|state-machine|store-text)|pictures/logs',
      'limits/budget|recording/recorder|names/index',
      'synced-records|virtual-signatures',
    ),
  },
  {
    // Raft, and the code that describes its runs. Their imports stay out, because those include other protocols.
    name: 'raft-subject',
    includeDependenciesRecursively: false,
    test: anyOf(
      'protocols/raft/(?!irrelevant-messages)[a-z-]+|assembly/raft',
      'lab/raft/(raft-subject|observed-raft|commit-invariant|raft-repair-view|situations)',
      'lenses/(raft|raft/[a-z-]+|parts/raft-damage)',
    ),
  },
]

/** The settings that the playground and the console share. */
export default defineConfig({
  // Works in any folder of any host.
  base: './',
  // Builds from the library's sources, so the page runs the same code as the server.
  resolve: { conditions: ['@synod/source', 'module', 'browser', 'default'] },
  // By default, a build in tests would add source positions to each element, and be larger than the real one.
  oxc: { jsx: { runtime: 'automatic', importSource: 'preact', development: false } },
  plugins: [
    pathCheck(),
    {
      name: 'content-security-policy',
      apply: 'build',
      transformIndexHtml: () => [
        { tag: 'meta', attrs: { 'http-equiv': 'Content-Security-Policy', content: policy }, injectTo: 'head-prepend' },
      ],
    },
  ],
  build: {
    emptyOutDir: true,
    modulePreload,
    assetsInlineLimit: 0,
    // The page imports the server's check of replay files, but none of the functions beside it that use Node.js.
    rolldownOptions: {
      external: /^node:/,
      // Highlighting the source pages is expected to take much of the build's time.
      checks: { bundlerTimings: false },
      treeshake: { moduleSideEffects: 'no-external' },
      output: { codeSplitting: { groups } },
    },
  },
  server: { host: '127.0.0.1', port: 24500 },
})
