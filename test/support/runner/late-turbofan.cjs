// `.ci/release` preloads this into the processes of its tests. Most of them live for seconds, in which V8's most
// thorough compiler takes a quarter of their CPU time and saves little. A changed flag makes V8 reject its cached code,
// so the change waits until the program has loaded.
setTimeout(() => process.getBuiltinModule('node:v8').setFlagsFromString('--no-turbofan'), 1000).unref()
