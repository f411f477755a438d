/* Keeps together the code that an agent runs rarely, or only with some features. The operator is linked with it too.
 *
 * Linux maps the 64 kB around each instruction that runs. So unused code costs memory if it lies between used code.
 * A pattern matches the mangled names of functions. A wrong or outdated one only costs memory, which
 * `make bench WHAT=node` shows.
 */
SECTIONS {
  .text.rare : {
    /* TLS */
    *(.text._ZN*rustls* .text._ZN*webpki* .text._ZN4ring* .text._ZN*LT$ring..*)
    *libring*:*(.text .text.*)
    /* Redis edits */
    *(.text._ZN12cabloy_agent5roles5moves*)
    /* Native schedules and queues */
    *(.text._ZN12cabloy_agent6native5guard* .text._ZN12cabloy_agent6bullmq*)
    /* Notifications */
    *(.text._ZN12cabloy_agent6report13notifications[0-9]* .text._ZN13cabloy_engine6alerts*)
    *(.text._ZN3url* .text._ZN4idna*)
    /* Records of format 1, files with errors, and what a leader reads once */
    *(.text._ZN13cabloy_engine6former* .text._ZN*serde_json*value*de*Deserializer* .text._ZN*DeserializeSeed*)
    *(.text._ZN*deserialize_seq* .text._ZN10serde_core2de5impls*Option*)
    /* Log filters with patterns, backtraces, help and debug texts */
    *(.text._ZN*regex_* .text._R*5gimli4read* .text._R*9addr2line* .text._R*14rustc_demangle* .text._R*12backtrace_rs*)
    *(.text._R*11miniz_oxide* .text._ZN12clap_builder5error* .text._ZN4jiff3fmt7strtime* .text._ZN*fmt..Debug*)
    /* Sorts and maps of more than a few elements */
    *(.text._ZN4core5slice4sort*stable* .text._ZN4core5slice4sort6shared5pivot* .text._ZN4core5slice4sort*sort[48]*)
    *(.text._ZN*BalancingContext* .text._ZN5alloc11collections5btree3fix* .text._ZN5alloc11collections5btree6append*)
    /* The C library's formatted input and output, and its variants for other processors */
    *libc.a:*scanf*(.text .text.*)
    *libc.a:*printf*(.text .text.*)
    *libc.a:*-rtm.o(.text .text.*)
    *libc.a:*-sse*(.text .text.*)
    *libc.a:*-ssse3*(.text .text.*)
  }
} INSERT AFTER .text;
