# Removes the banner, timings, stack traces and help texts from the output of HBase's shell.
1,/^Version/d
s/^(Took [0-9.]+ seconds *)+//
s/^hbase:[0-9]+:[0-9]+> ?/> /
/^\s+(at|from) /d
/^For usage try/d
/^(Traceback|Caused by|\s+\.\.\. [0-9]+ more)/d
/^ *$/d
/^> exit$/d
s/(does not exist in) region .*/\1 …/
s/:0x[0-9a-f]+>/>/
